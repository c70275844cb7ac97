# troupe::net has the compiled part of Boost.JSON.
troupe_library(devices DEPENDS troupe::protocol troupe::base troupe::net)
target_link_libraries(troupe_devices PRIVATE Boost::url)
troupe_precompile(troupe_devices library)
troupe_batch(troupe_devices file_digest.cpp file_link.cpp file_record.cpp topics.cpp
  requests.cpp receipt.cpp fleet_summary.cpp renewal.cpp rotation.cpp
  shadow.cpp shadow_node.cpp shadow_state.cpp device_table.cpp events.cpp catalog.cpp
  credentials.cpp group_tree.cpp login_proof.cpp execution_policy.cpp job.cpp
  job_controller.cpp job_document.cpp job_messages.cpp job_payload.cpp job_selection.cpp
  desired_job.cpp job_approval.cpp job_proposal.cpp
  job_offer.cpp job_stall.cpp job_window.cpp timeline_events.cpp)
