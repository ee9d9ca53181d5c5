// Says why kv cannot run, and offers to start again. This is a classic script in old syntax, because it also has to
// work in a browser that cannot read the modules.

/** @typedef {{title: string, advice: string, details?: string, dropsLink?: boolean}} Notice */

/** @type {(id: string) => HTMLElement} */
const elementOf = id => /** @type {HTMLElement} */ (document.getElementById(id))

/**
 * Shows the first notice. Later ones are only its consequences.
 * @param {Notice} notice
 */
function showNotice(notice) {
  if (document.body.classList.contains('stopped')) return
  document.body.classList.add('stopped')
  elementOf('notice-title').textContent = notice.title
  elementOf('notice-advice').textContent = notice.advice
  elementOf('notice-details').textContent = notice.details || ''
  elementOf('again').onclick = () => {
    if (notice.dropsLink) history.replaceState(null, '', location.href.split('#')[0])
    location.reload()
  }
  elementOf('again').focus()
}

addEventListener('stopped', event => showNotice(/** @type {CustomEvent<Notice>} */ (event).detail))

const installed = 'You can also install kv, and run `kv playground`.'
if (typeof WebAssembly !== 'object') {
  showNotice({
    title: 'This browser has no WebAssembly.',
    advice: `kv needs it to run in this tab. Turn it on, or use another browser. ${installed}`,
  })
} else if (!('withResolvers' in Promise && 'groupBy' in Map && 'DecompressionStream' in window)) {
  showNotice({ title: 'This browser is too old for kv.', advice: `Use one from 2024 or later. ${installed}` })
}
