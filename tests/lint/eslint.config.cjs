const js = require('@eslint/js');
const globals = require('globals');

module.exports = [
  js.configs.recommended,
  {
    files: [() => true], // also scripts without an extension
    languageOptions: { globals: { ...globals.browser, ...globals.node } },
    rules: { eqeqeq: 'error', 'max-len': ['error', 140], 'no-var': 'error', 'prefer-const': 'error' },
  },
  { files: ['**/*.test.js'], languageOptions: { globals: globals.jest } },
];
