// A course page may put the site into a frame whose sandbox lacks allow-forms, and a server's policy can make such a
// sandbox, too. The browser then submits no form, not even to a script, so neither Enter nor Yes and No would work.
// Where there may be a sandbox, this module submits the forms itself.

/**
 * @param {Event} event
 * @param {HTMLFormElement} form
 * @param {string} [choice] The value of the button.
 */
function submit(event, form, choice) {
  event.preventDefault()
  if (form.method === 'dialog') form.closest('dialog')?.close(choice)
  else form.dispatchEvent(new SubmitEvent('submit', { bubbles: true, cancelable: true }))
}

if (window !== window.top || window.origin === 'null') {
  addEventListener('click', event => {
    const button = event.target instanceof Element ? event.target.closest('button') : null
    if (button?.form && button.type === 'submit') submit(event, button.form, button.value)
  })
  addEventListener('keydown', event => {
    const form = event.target instanceof HTMLInputElement ? event.target.form : null
    if (form && event.key === 'Enter' && !event.isComposing) submit(event, form)
  })
}
