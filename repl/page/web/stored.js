// Lists of strings that outlast a reload. A browser may refuse to store them, which only costs that.

/** @typedef {'sessionStorage' | 'localStorage'} Place */

/**
 * @param {Place} place
 * @param {string} name
 * @returns {string[]}
 */
export function readList(place, name) {
  try {
    return JSON.parse(window[place].getItem(name) ?? '[]').map(String)
  } catch {
    return []
  }
}

/**
 * @param {Place} place
 * @param {string} name
 * @param {string[]} list
 */
export function writeList(place, name, list) {
  try {
    window[place].setItem(name, JSON.stringify(list))
  } catch (error) {
    console.warn(error)
  }
}
