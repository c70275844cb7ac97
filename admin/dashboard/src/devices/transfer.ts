// Sends a file to the API, and saves a response as a file.

import { checked, requestHeaders, send } from "../api";
import { saveAs } from "../csv";
import { session } from "../session";

/** Sends the bytes of the file as they are. `fetch` cannot report the progress of an upload.
 * @throws the same errors as `call`. */
export async function upload<T>(
  method: string, to: string, file: File, progress: (percent: number) => void, signal: AbortSignal): Promise<T> {
  const proof = session.get()?.proof;
  const request = new XMLHttpRequest();
  request.open(method, `api/v5/${to}`);
  for (const [name, value] of Object.entries(requestHeaders(proof))) request.setRequestHeader(name, value);
  request.setRequestHeader("Content-Type", "application/octet-stream");
  request.upload.onprogress = ({ loaded, total }) => progress(100 * loaded / Math.max(total, 1));
  signal.addEventListener("abort", () => request.abort());
  await new Promise((ended) => {
    request.onloadend = ended;
    request.send(file);
  });
  if (request.status === 0) throw new TypeError("the upload was interrupted");
  const response = await checked(new Response(request.responseText, { status: request.status }), proof);
  return await response.json() as T;
}

/** A plain link would not carry the token. A response that is cut off saves nothing. */
export async function download(from: string, name: string): Promise<void> {
  saveAs(await (await send("GET", from)).blob(), name);
}
