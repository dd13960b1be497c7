/**
 * Chooses how many keys to request per page. Pages grow while values are small. A response that turns out too large is
 * canceled and requested again with fewer keys, because a thousand large values are more than a browser can parse.
 */
const keysMax = 1024;
const growBelowBytes = 4 << 20;
const responseBytesMax = 32 << 20;

export class Pager {
  #keys = 16;

  /** Returns the body of the next page. A page of one key may have any size. */
  async read(request: (limit: number) => Promise<Response>): Promise<string> {
    for (;;) {
      const body = await readUpTo(await request(this.#keys), this.#keys === 1 ? Infinity : responseBytesMax);
      if (body !== undefined) {
        if (body.length < growBelowBytes) this.#keys = Math.min(2 * this.#keys, keysMax);
        return body;
      }
      this.#keys = Math.ceil(this.#keys / 8);
    }
  }
}

async function readUpTo(response: Response, bytesMax: number): Promise<string | undefined> {
  const reader = response.body?.getReader();
  const decoder = new TextDecoder();
  for (let body = ''; body.length <= bytesMax;) {
    const chunk = (await reader?.read())?.value;
    if (chunk === undefined) return body;
    body += decoder.decode(chunk, { stream: true });
  }
  await reader?.cancel();
  return undefined;
}
