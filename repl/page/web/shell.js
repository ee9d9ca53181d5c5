// @ts-nocheck
// The command line. Whatever the person clicks is run here, so that they see the command for it.
import { $, make, say, list } from './dom.js'
import { show } from './playback.js'
import { clear, confirm, start } from './answers.js'
import { showFacts } from './facts.js'
import { lessons } from './server.js'

const line = $('#line'), menu = $('#menu')
const typed = [] // earlier commands, for the arrow keys
let recalled = 0

// run runs a command. shown stands in its place on the command line.
export function run(command, shown = command) {
  line.value = shown
  if (typed.at(-1) !== shown) typed.push(shown)
  recalled = typed.length
  show(Infinity) // the effect is to be seen now
  start(command, shown)
}

// preview shows a command that is not run yet.
export function preview(command) {
  line.value = command
  clear()
}

export function createButton([words, command, shown, question]) {
  const button = make('button', { type: 'button' }, make('span', {}, words), make('code', {}, command))
  button.addEventListener('click', async () => {
    menu.hidePopover()
    if (command === 'learn') chooseLesson(button)
    else if (!question || await confirm(question, command)) run(command, shown)
  })
  return button
}

// showButtons makes the buttons for commands the children of an element.
export const showButtons = (parent, commands) => list(parent, commands, c => c.join('\n'), createButton)

// openBeside shows a popover beside an element, or below it.
export function openBeside(popover, element, below = false) {
  const { left, top, width, height } = element.getBoundingClientRect()
  popover.showPopover()
  popover.style.left = `${Math.max(8, Math.min(innerWidth - popover.offsetWidth - 8, below ? left : left + width / 2 + 16))}px`
  popover.style.top = `${Math.max(8, Math.min(innerHeight - popover.offsetHeight - 8, below ? top + height + 4 : top + height / 2 - 24))}px`
}

// openMenu offers commands beside an element, below the facts that about returns.
export function openMenu(element, commands, about) {
  showButtons($('#offers'), commands)
  showFacts(about)
  if ($('#facts').hidden && !commands.length) return
  openBeside(menu, element)
  const first = $('#offers').firstChild ?? menu
  first.focus({ preventScroll: true })
  menu.opener = element
}
menu.addEventListener('toggle', event => { if (event.newState === 'closed') menu.opener?.focus() })
menu.addEventListener('keydown', event => {
  const step = { ArrowDown: 1, ArrowUp: -1 }[event.key], buttons = [...$('#offers').children]
  if (!step || !buttons.length) return
  event.preventDefault()
  buttons[(buttons.indexOf(document.activeElement) + step + buttons.length) % buttons.length].focus()
})

// chooseLesson lists the lessons in the order in which to take them. The first that is not done has the focus.
async function chooseLesson(button) {
  const all = (await lessons()).sort((a, b) => a.position - b.position)
  const offers = all.map(l => [`${l.number}. ${l.title}${l.done ? ' ✓\u00a0done' : ''}`, `learn ${l.number}`])
  openMenu(button, offers, () => ({ title: 'Take the lessons from the top down.', facts: [] }))
  $('#offers').children[all.findIndex(l => !l.done)]?.focus()
}

$('#shell').addEventListener('submit', event => {
  event.preventDefault()
  if (line.value.trim()) run(line.value.trim())
  line.select()
})
line.addEventListener('keydown', event => {
  const step = { ArrowUp: -1, ArrowDown: 1 }[event.key]
  if (!step || !typed.length) return
  event.preventDefault()
  recalled = Math.max(0, Math.min(typed.length, recalled + step))
  line.value = typed[recalled] ?? ''
})
addEventListener('keydown', event => {
  if (event.key === '/' && !event.target.matches('input') && !$('dialog[open]')) {
    event.preventDefault()
    line.focus()
  }
})
