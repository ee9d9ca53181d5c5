// Gets the compressed program: from a file beside index.html, or out of kv.html itself.

/** @type {(base64: string) => Uint8Array} */
const decode =
  Reflect.get(Uint8Array, 'fromBase64') ??
  (base64 => {
    const text = atob(base64)
    const bytes = new Uint8Array(text.length)
    for (let i = 0; i < text.length; i++) bytes[i] = text.charCodeAt(i)
    return bytes
  })

/** Yields the parts at the end of kv.html while the browser reads them, and removes them from the document. */
async function* embeddedParts() {
  for (;;) {
    const isLoading = document.readyState === 'loading'
    const part = document.querySelector('script.part')
    if (part && (part.nextElementSibling || !isLoading)) {
      part.remove()
      yield decode(part.textContent ?? '')
    } else if (isLoading) {
      await new Promise(resolve => setTimeout(resolve, 20))
    } else {
      return
    }
  }
}

/** @param {string} file */
async function* fetchedParts(file) {
  const response = await fetch(file)
  if (!response.ok || !response.body) throw new Error(`${file}: the server answered with ${response.status}`)
  const reader = response.body.getReader()
  for (let part = await reader.read(); !part.done; part = await reader.read()) yield part.value
}

/**
 * Passes the program to take in parts, and moves a progress bar, whose maximum is the size of the program.
 * @param {HTMLProgressElement} progress
 * @param {(bytes: Uint8Array) => void} take
 */
export async function download(progress, take) {
  const file = progress.dataset.file
  let size = 0
  for await (const bytes of file ? fetchedParts(file) : embeddedParts()) {
    size += bytes.length
    progress.value = size
    take(bytes)
  }
  if (size !== progress.max) throw new Error(`the program has ${progress.max} bytes, but ${size} have arrived`)
}
