/**
 * While this is held, a folder in an older format is continued in that format. A server holds it until it has taken
 * over, because its supervisor would otherwise fall back to a release that can no longer read the folder.
 */
export const formatUpgrades = { isHeld: false };
