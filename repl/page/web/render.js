// Draws HTML and SVG from a description, and changes only what differs from the last drawing. So an element keeps the
// focus and its transitions while the cluster changes. All text becomes text nodes, never HTML.

/**
 * @typedef {Record<string, unknown>} Attributes `key` identifies an element among its siblings, `style` is an object, a
 * name that begins with `on` is a handler, and false or undefined leaves an attribute out.
 */
/** @typedef {{tag: string, attributes: Attributes, children: (Shape | string)[]}} Shape */
/** @typedef {Shape | string | number | false | null | undefined | unknown[]} Content A list has more of these. */

const drawings = new Set(['svg', 'g', 'circle', 'path', 'rect', 'text', 'tspan', 'title'])

/** A browser must not translate commands, keys and output. */
const literal = new Set(['code', 'pre', 'kbd', 'bdi'])

/** @type {WeakMap<Node, Attributes>} */
const drawnAttributes = new WeakMap()
/** @type {WeakMap<Element, {nodes: Map<string, ChildNode>, words: string}>} The children by key, and see wordsOf. */
const drawnChildren = new WeakMap()

/**
 * @param {Content} content
 * @returns {(Shape | string)[]}
 */
function flatten(content) {
  if (Array.isArray(content)) return content.flatMap(part => flatten(/** @type {Content} */ (part)))
  if (typeof content === 'number') return [String(content)]
  return content ? [content] : []
}

/**
 * Describes an element.
 * @param {string} tag
 * @param {Attributes} attributes
 * @param {Content[]} children
 * @returns {Shape}
 */
export const h = (tag, attributes = {}, ...children) => ({ tag, attributes, children: flatten(children) })

/**
 * Returns a text in which a browser leaves some phrases untranslated, where they stand as whole words.
 * @param {string} text
 * @param {string[]} phrases
 * @returns {Content}
 */
export function sparing(text, phrases) {
  const found = phrases.filter(phrase => phrase && text.includes(phrase)).sort((a, b) => b.length - a.length)
  if (!found.length) return text
  const any = found.map(phrase => phrase.replace(/[\\^$.*+?()[\]{}|]/g, '\\$&')).join('|')
  return text.split(new RegExp(`(?<!\\w)(${any})(?!\\w)`)).map((part, i) => (i % 2 ? h('bdi', {}, part) : part))
}

/**
 * Joins the class names that apply.
 * @param {unknown[]} names
 */
export const classes = (...names) => names.filter(Boolean).join(' ')

/**
 * Returns all text of some shapes, with the places of their elements.
 * @param {(Shape | string)[]} shapes
 * @returns {string}
 */
const wordsOf = shapes =>
  shapes.map(s => (typeof s === 'string' ? s : `<${s.tag} ${s.attributes.key}>${wordsOf(s.children)}</>`)).join('\0')

/**
 * Makes the children of an element what the content describes. It compares with the last description, and not with the
 * document: a browser that translates the page replaces text nodes, and they must stay so until the words change.
 * @param {Element} parent
 * @param {Content[]} content
 */
export function render(parent, ...content) {
  const shapes = flatten(content)
  const before = drawnChildren.get(parent)
  const words = shapes.some(shape => typeof shape === 'string') ? wordsOf(shapes) : ''
  const isSameText = words !== '' && words === before?.words
  /** @type {Map<string, number>} */
  const counts = new Map()
  /** @type {Map<string, ChildNode>} */
  const nodes = new Map()
  for (const shape of shapes) {
    const name = typeof shape === 'string' ? '#text' : `${shape.tag} ${shape.attributes.key ?? ''}`
    const key = `${name} ${counts.get(name) ?? 0}`
    counts.set(name, (counts.get(name) ?? 0) + 1)
    const node = before?.nodes.get(key) ?? create(shape)
    nodes.set(key, node)
    if (typeof shape !== 'string') update(/** @type {HTMLElement | SVGElement} */ (node), shape)
    else if (!isSameText && node.nodeValue !== shape) node.nodeValue = shape
  }
  drawnChildren.set(parent, { nodes, words })
  if (!isSameText) place(parent, [...nodes.values()])
}

/**
 * Gives an element these children, and moves none that already has its place.
 * @param {Element} parent
 * @param {ChildNode[]} nodes
 */
function place(parent, nodes) {
  const wanted = new Set(nodes)
  for (const node of [...parent.childNodes]) if (!wanted.has(node)) node.remove()
  nodes.forEach((node, i) => {
    if (parent.childNodes[i] !== node) parent.insertBefore(node, parent.childNodes[i] ?? null)
  })
}

/** @param {Shape | string} shape */
function create(shape) {
  if (typeof shape === 'string') return document.createTextNode('')
  if (drawings.has(shape.tag)) return document.createElementNS('http://www.w3.org/2000/svg', shape.tag)
  const element = document.createElement(shape.tag)
  if (literal.has(shape.tag)) element.translate = false
  return element
}

/**
 * @param {HTMLElement | SVGElement} element
 * @param {Shape} shape
 */
function update(element, shape) {
  const before = drawnAttributes.get(element) ?? {}
  drawnAttributes.set(element, shape.attributes)
  for (const name of Object.keys({ ...before, ...shape.attributes })) {
    const value = shape.attributes[name]
    if (name === 'key' || value === before[name]) continue
    if (name === 'style') setStyle(element, value ?? {})
    else if (name.startsWith('on')) Object.assign(element, { [name]: value || null })
    else if (value === false || value === undefined) element.removeAttribute(name)
    else element.setAttribute(name, String(value))
  }
  render(element, shape.children)
}

/**
 * The page's policy forbids the attribute `style`, but not its properties.
 * @param {HTMLElement | SVGElement} element
 * @param {object} properties
 */
function setStyle({ style }, properties) {
  for (const [name, value] of Object.entries(properties)) style.setProperty(name, String(value))
}
