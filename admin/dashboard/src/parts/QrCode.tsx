// A QR code. Its library is loaded only when one is shown.

import { useEffect, useState } from "preact/hooks";

/** The light margin that scanners need, in modules. */
const margin = 4;

export function QrCode({ text, label }: { text: string; label: string }) {
  const [drawn, draw] = useState<{ size: number; path: string }>();
  useEffect(() => {
    void import("lean-qr").then(({ generate }) => {
      const code = generate(text);
      let path = "";
      for (let y = 0; y < code.size; y++)
        for (let x = 0; x < code.size; x++)
          if (code.get(x, y)) path += `M${x + margin} ${y + margin}h1v1h-1z`;
      draw({ size: code.size + 2 * margin, path });
    });
  }, [text]);
  if (!drawn) return null;
  return <svg class="qr" role="img" aria-label={label} viewBox={`0 0 ${drawn.size} ${drawn.size}`}><path d={drawn.path} /></svg>;
}
