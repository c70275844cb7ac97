"""A hook server that decrypts payloads: a 16-byte IV, then SM4-CBC with PKCS #7 padding."""

import os
import sys
from concurrent.futures import ThreadPoolExecutor

import exhook_pb2 as exhook
import grpc
from cryptography.hazmat.primitives.ciphers import Cipher, algorithms, modes
from cryptography.hazmat.primitives.padding import PKCS7

SM4 = algorithms.SM4(bytes.fromhex(os.environ["SM4_KEY"]))


def decrypt(payload: bytes) -> bytes:
    if not payload:  # An empty payload clears a retained message.
        return payload
    cipher = Cipher(SM4, modes.CBC(payload[:16])).decryptor()
    padding = PKCS7(128).unpadder()
    return padding.update(cipher.update(payload[16:]) + cipher.finalize()) + padding.finalize()


def on_loaded(request: bytes, context: grpc.ServicerContext) -> bytes:
    hook = exhook.HookSpec(name="message.publish", topics=["atm/#"])
    return exhook.LoadedResponse(hooks=[hook]).SerializeToString()


def on_publish(request: bytes, context: grpc.ServicerContext) -> bytes:
    message = exhook.MessagePublishRequest.FromString(request).message
    try:
        message.payload = decrypt(message.payload)
    except ValueError:  # After an exception, the device would repeat this message for ever.
        message.headers["allow_publish"] = "false"
    return exhook.ValuedResponse(message=message).SerializeToString()


service = grpc.method_handlers_generic_handler("emqx.exhook.v2.HookProvider", {
    "OnProviderLoaded": grpc.unary_unary_rpc_method_handler(on_loaded),
    "OnMessagePublish": grpc.unary_unary_rpc_method_handler(on_publish)})
server = grpc.server(ThreadPoolExecutor(4), [service])
server.add_insecure_port(sys.argv[1])
server.start()
server.wait_for_termination()
