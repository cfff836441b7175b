// Finds the program inside the package.
const fs = require('node:fs');

exports.findProgram = function findProgram() {
  if (process.env.SKIFF_BINARY) return process.env.SKIFF_BINARY;
  const platform = `${process.platform}-${process.arch}`;
  const path = `${__dirname}/skiff-${platform}`;
  if (!fs.existsSync(path)) throw new Error(`this package has no skiff for ${platform}: set SKIFF_BINARY`);
  if (!(fs.statSync(path).mode & 0o100)) fs.chmodSync(path, 0o755); // some installers lose the mode
  return path;
};
