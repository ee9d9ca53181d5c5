// Draws HTML and SVG from a description, and changes only what differs from the last drawing. So an element keeps the
// focus and its transitions while the cluster changes. All text becomes text nodes, never HTML.

/**
 * @typedef {Record<string, unknown>} Attributes `key` identifies an element among its siblings, `style` is an object, a
 * name that begins with `on` is a handler, and false or undefined leaves an attribute out.
 */
/** @typedef {{tag: string, attributes: Attributes, children: (Shape | string)[]}} Shape */
/** @typedef {Shape | string | number | false | null | undefined | unknown[]} Content A list has more of these. */

const drawings = new Set(['svg', 'g', 'circle', 'path', 'rect', 'text', 'tspan', 'title'])

/** @type {WeakMap<Node, {key: string, attributes: Attributes}>} */
const drawn = new WeakMap()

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
 * Joins the class names that apply.
 * @param {unknown[]} names
 */
export const classes = (...names) => names.filter(Boolean).join(' ')

/**
 * Makes the children of an element what the content describes.
 * @param {Element} parent
 * @param {Content[]} content
 */
export function render(parent, ...content) {
  const before = new Map([...parent.childNodes].map((node, i) => [drawn.get(node)?.key ?? `foreign ${i}`, node]))
  /** @type {Map<string, number>} */
  const counts = new Map()
  const nodes = flatten(content).map(shape => {
    const name = typeof shape === 'string' ? '#text' : `${shape.tag} ${shape.attributes.key ?? ''}`
    const key = `${name} ${counts.get(name) ?? 0}`
    counts.set(name, (counts.get(name) ?? 0) + 1)
    const node = before.get(key) ?? create(shape)
    before.delete(key)
    update(node, shape, key)
    return node
  })
  for (const node of before.values()) node.remove()
  nodes.forEach((node, i) => {
    if (parent.childNodes[i] !== node) parent.insertBefore(node, parent.childNodes[i] ?? null)
  })
}

/** @param {Shape | string} shape */
function create(shape) {
  if (typeof shape === 'string') return document.createTextNode('')
  if (drawings.has(shape.tag)) return document.createElementNS('http://www.w3.org/2000/svg', shape.tag)
  return document.createElement(shape.tag)
}

/**
 * @param {Node} node
 * @param {Shape | string} shape
 * @param {string} key
 */
function update(node, shape, key) {
  const before = drawn.get(node)?.attributes ?? {}
  drawn.set(node, { key, attributes: typeof shape === 'string' ? {} : shape.attributes })
  if (typeof shape === 'string') {
    if (node.nodeValue !== shape) node.nodeValue = shape
    return
  }
  const element = /** @type {HTMLElement | SVGElement} */ (node)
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
