// A list that follows the cluster, but holds still while a person uses it. Each live list of the page is one of these.
import { $ } from './dom.js'
import { h } from './render.js'
import { count } from './words.js'

/** @import { Attributes, Content } from './render.js' */

/** A row that the person has opened. The newest version of a key is open from the start. */
const openRow = 'details[open]:not(.newest), [aria-current]'

/** A list whose status line has the pointer. That line has the button "Show more". */
const abovePointer = '.rows:has(+ :hover) > *'

/** @template T */
export class LiveList {
  /** @type {T[]} */
  shown = []
  isBehind = false // the shown rows are not the latest ones

  /**
   * @param {string} id That of its element.
   * @param {string} noun What a row stands for.
   * @param {(row: T) => unknown} keyOf
   */
  constructor(id, noun, keyOf) {
    this.id = id
    this.noun = noun
    this.keyOf = keyOf
  }

  /** Reports whether the person points at the list, has the focus or an open row in it, or has scrolled it. */
  isInUse() {
    const element = document.getElementById(this.id)
    if (!element) return false
    const panel = element.closest('#panel') // on a phone, that scrolls in place of the list
    const isCutOff = panel !== null && element.getBoundingClientRect().top < panel.getBoundingClientRect().top
    const isScrolled = isCutOff || element.getElementsByTagName('ul')[0].scrollTop > 0
    const isAsked = $('#question').open // a question takes the pointer and the focus only for a moment
    return isScrolled || isAsked || element.matches(`:hover, ${abovePointer}, :active, :focus-within, :has(${openRow})`)
  }

  /** Keeps the list in use until the person goes elsewhere. */
  hold() {
    $(`#${this.id}`).focus()
  }

  /** Lets the next drawing show the latest rows, even if the list is in use. */
  release() {
    this.shown = []
  }

  /**
   * Describes the list. While it is in use, its rows keep their places, and a button offers the latest ones. That
   * button has a line of its own, so that no row moves when it appears.
   * @param {T[]} latest
   * @param {(row: T, index: number) => Content} drawRow
   * @param {{attributes?: Attributes, isCut?: boolean, redraw?: () => void}} options isCut: more rows follow the
   *   latest ones. A list that is not drawn after each click needs redraw.
   */
  draw(latest, drawRow, { attributes, isCut, redraw }) {
    const byKey = new Map(latest.map(row => [this.keyOf(row), row]))
    const isHeld = this.shown.length > 0 && this.isInUse()
    this.shown = isHeld ? this.shown.map(row => byKey.get(this.keyOf(row)) ?? row) : latest
    const keys = this.shown.map(this.keyOf)
    const added = byKey.size - keys.filter(key => byKey.has(key)).length
    this.isBehind = keys.length !== latest.length || latest.some((row, i) => this.keyOf(row) !== keys[i])
    const atLeast = isCut && added === latest.length ? 'At least ' : ''
    const news = added ? atLeast + count(added, `new ${this.noun}`) : 'The list has changed'
    const onclick = () => {
      this.hold() // the button is about to go
      $(`#${this.id} ul`).scrollTop = 0
      this.release()
      redraw?.()
    }
    return h(
      'div',
      { id: this.id, class: 'live', tabindex: -1 },
      h('p', {}, this.isBehind && h('button', { type: 'button', onclick }, `${news} ↻`)),
      h('ul', attributes, this.shown.map(drawRow)),
    )
  }
}
