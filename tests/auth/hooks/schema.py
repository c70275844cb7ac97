"""The messages of ExHook's versions 1, 2 and 3, as classes of Google's Protobuf library."""

import functools
import re
from typing import Any

from google.protobuf import descriptor_pb2, descriptor_pool, message_factory

# A field is `name[:type][*][@versions]`, and its number is its position. The default type is
# string, `*` makes it repeated, `|` separates the forms of different versions, and `-` is a gap.
CLIENT, META, PROPS = "clientinfo:ClientInfo", "meta:Meta@23", "props:Pair*"
FILTERS = f"{CLIENT} {PROPS} topic_filters:TopicFilter* {META} user_props:Pair*@3"
FIELDS = {
    "Pair": "name value",
    "Meta": "node version sysdescr cluster_name",
    "BrokerInfo": "version sysdescr uptime@1|uptime:int64@23 datetime",
    "ConnInfo": "node clientid username peerhost sockport:uint32 proto_name proto_ver "
                "keepalive:uint32 peerport:uint32@23",
    "ClientInfo": "node clientid username password peerhost sockport:uint32 protocol mountpoint "
                  "is_superuser:bool anonymous:bool cn dn peerport:uint32@23",
    "Message": "node id qos:uint32 sender topic payload:bytes timestamp:uint64 headers:Pair*",
    "SubOpts": "qos:uint32 share@12 rh:uint32 rap:uint32 nl:uint32",
    "TopicFilter": "name qos:uint32@12 subopts:SubOpts@23",
    "HookSpec": "name topics*",
    "LoadedResponse": "hooks:HookSpec*",
    "ValuedResponse": "type:uint32 - bool_result:bool message:Message",
    "provider.loaded": f"broker:BrokerInfo {META}",
    "provider.unloaded": META,
    "client.connect": f"conninfo:ConnInfo {PROPS} {META} user_props:Pair*@3",
    "client.connack": f"conninfo:ConnInfo result_code {PROPS} {META}",
    "client.connected": f"{CLIENT} {META}",
    "client.disconnected": f"{CLIENT} reason {META}",
    "client.authenticate": f"{CLIENT} result:bool {META}",
    "client.authorize": f"{CLIENT} type:uint32 topic result:bool {META}",
    "client.subscribe": FILTERS,
    "client.unsubscribe": FILTERS,
    "session.created": f"{CLIENT} {META}",
    "session.subscribed": f"{CLIENT} topic subopts:SubOpts {META}",
    "session.unsubscribed": f"{CLIENT} topic {META}",
    "session.resumed": f"{CLIENT} {META}",
    "session.discarded": f"{CLIENT} {META}",
    "session.takenover": f"{CLIENT} {META}",
    "session.terminated": f"{CLIENT} reason {META}",
    "message.publish": f"message:Message {META} {PROPS}@3 user_props:Pair*@3",
    "message.delivered": f"{CLIENT} message:Message {META}",
    "message.acked": f"{CLIENT} message:Message {META}",
    "message.dropped": f"message:Message reason {META}",
}
HOOKS = [x for x in FIELDS if x.startswith(("client.", "session.", "message."))]
NAMES_IN_V1 = {"client.authorize": "client.check_acl", "session.takenover": "session.takeovered"}


@functools.cache
def classes(version: int) -> dict[str, Any]:
    kinds = descriptor_pb2.FieldDescriptorProto
    file = descriptor_pb2.FileDescriptorProto(name="exhook.proto")
    for title, fields in FIELDS.items():
        message = file.message_type.add(name=title.replace(".", "_"))
        for number, forms in enumerate(fields.split(), 1):
            for name, kind, many, versions in re.findall(r"(\w+):?(\w*)(\*?)@?(\d*)", forms):
                if versions and str(version) not in versions:
                    continue
                field = message.field.add(
                    name=name, number=number,
                    label=kinds.LABEL_REPEATED if many else kinds.LABEL_OPTIONAL)
                if kind in FIELDS:
                    field.type, field.type_name = kinds.TYPE_MESSAGE, f".{kind}"
                else:
                    field.type = kinds.Type.Value(f"TYPE_{(kind or 'string').upper()}")
    pool = descriptor_pool.DescriptorPool()
    pool.Add(file)
    return {x: message_factory.GetMessageClass(pool.FindMessageTypeByName(x.replace(".", "_")))
            for x in FIELDS}
