# troupe::net has the compiled part of Boost.JSON.
troupe_library(devices DEPENDS troupe::protocol troupe::base troupe::net)
troupe_batch(troupe_devices file_digest.cpp file_link.cpp file_record.cpp)
troupe_batch(troupe_devices topics.cpp)
troupe_batch(troupe_devices shadow.cpp shadow_node.cpp shadow_state.cpp)
troupe_batch(troupe_devices device_table.cpp events.cpp)
troupe_batch(troupe_devices catalog.cpp credentials.cpp group_tree.cpp login_proof.cpp)
troupe_batch(troupe_devices execution_policy.cpp job.cpp job_controller.cpp job_document.cpp
  job_messages.cpp job_payload.cpp job_selection.cpp job_window.cpp)
