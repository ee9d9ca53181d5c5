// Says why kv cannot run, and what to do. This file and start.js are one classic script in old syntax, because they
// also have to work in a browser that cannot read the modules.

/**
 * @typedef {object} Notice The detail of the event `stopped`.
 * @property {string} title
 * @property {string} advice Code stands between backticks.
 * @property {string} [details]
 * @property {boolean} [dropsLink] Start again leaves out the link, which may be the cause.
 * @property {'open' | 'save'} [singleFile] How kv.html is offered in place of this page.
 */

/** @type {(id: string) => HTMLElement} */
const elementOf = id => /** @type {HTMLElement} */ (document.getElementById(id))

/**
 * Shows the first notice. Later ones are only its consequences.
 * @param {Notice} notice
 */
function showNotice(notice) {
  if (document.body.classList.contains('stopped')) return
  document.body.classList.add('stopped')
  for (const part of document.querySelectorAll('body > *')) part.toggleAttribute('hidden', part.id !== 'notice')
  elementOf('notice-title').textContent = notice.title
  notice.advice.split('`').forEach((part, i) => {
    const code = Object.assign(document.createElement('code'), { textContent: part, translate: false })
    elementOf('notice-advice').append(i % 2 ? code : part)
  })
  elementOf('notice-details').textContent = notice.details || ''
  elementOf('again').onclick = () => {
    if (notice.dropsLink) history.replaceState(null, '', location.href.split('#')[0])
    location.reload()
  }
  if (notice.singleFile) {
    const link = elementOf(`${notice.singleFile}-single-file`)
    link.setAttribute('href', `kv.html${location.hash}`)
    link.hidden = false
    elementOf('again').classList.remove('go')
  }
  elementOf(notice.singleFile ? `${notice.singleFile}-single-file` : 'again').focus()
}

/**
 * The server's Content-Security-Policy forbids something that kv cannot do without.
 * @param {string} details
 */
function showForbidden(details) {
  showNotice({
    title: 'The security policy of this site does not let kv run.',
    advice:
      'Save kv.html, and open it from your disk. Or ask the owner of the site to copy all files of kv, and to allow ' +
      "them in the header `Content-Security-Policy: default-src 'self'; script-src 'self' 'wasm-unsafe-eval'`",
    details,
    singleFile: 'save',
  })
}

addEventListener('stopped', event => showNotice(/** @type {CustomEvent<Notice>} */ (event).detail))
addEventListener('securitypolicyviolation', event => {
  const isDownload = event.disposition === 'enforce' && event.effectiveDirective === 'connect-src'
  if (isDownload && document.getElementById('loading')) showForbidden('connect-src forbids the download.')
})
