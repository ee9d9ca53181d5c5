// @ts-nocheck
// Small helpers for HTML and SVG elements. All text is set as text nodes, never as HTML.

const drawings = new Set(['svg', 'g', 'circle', 'line', 'path', 'rect', 'text', 'title'])

export const $ = selector => document.querySelector(selector)

// make returns a new element.
export function make(tag, attributes = {}, ...children) {
  const element = drawings.has(tag) ? document.createElementNS('http://www.w3.org/2000/svg', tag) : document.createElement(tag)
  set(element, attributes)
  element.append(...children)
  return element
}

// set changes attributes; a value of false or undefined removes one. Attributes that are the same are not touched.
export function set(element, attributes) {
  for (const [name, value] of Object.entries(attributes)) {
    if (value === false || value === undefined) element.removeAttribute(name)
    else if (element.getAttribute(name) !== String(value)) element.setAttribute(name, value)
  }
}

export function say(element, text) {
  if (element.textContent !== String(text)) element.textContent = text
}

// list makes the children of parent show items. The child of an item stays the same element as long as the item
// has the same key, so it keeps the focus and can be clicked while the page changes.
export function list(parent, items, key, create, update = (_child, _item, _index) => {}) {
  const before = parent.byKey ?? new Map(), keys = items.map(key)
  parent.byKey = new Map(items.map((item, i) => [keys[i], before.get(keys[i]) ?? create(item)]))
  for (const [k, child] of before) if (!parent.byKey.has(k)) child.remove()
  items.forEach((item, i) => {
    const child = parent.byKey.get(keys[i])
    if (parent.children[i] !== child) parent.insertBefore(child, parent.children[i] ?? null)
    update(child, item, i)
  })
}

// byIndex is the key of items that are told apart by their place alone.
export const byIndex = (_, i) => i

// colorOf is the attribute that gives an element the color of a term. Color means nothing else on this page.
export const colorOf = term => ({ 'data-term': term ? term % 4 : undefined })

// grouped writes a number as 0.4, 12 or 12,345.
export const grouped = number => number.toLocaleString('en', { maximumFractionDigits: number < 10 ? 1 : 0 })
