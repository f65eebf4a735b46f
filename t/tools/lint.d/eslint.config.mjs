import js from "@eslint/js"
import globals from "globals"

export default [
  js.configs.recommended,
  { ignores: ["dashboard.mjs"], languageOptions: { globals: globals.node } },
  {
    // An application's tests can replace these, so the package imports them.
    files: ["src/clients/node/**"],
    rules: {
      "no-restricted-globals": ["error", "performance", "queueMicrotask", "setImmediate", "setInterval", "setTimeout", "clearInterval", "clearTimeout"],
    },
  },
  {
    // Browser tests contain functions that run in the page.
    files: ["dashboard.mjs", "t/client/dashboard/*.mjs"],
    languageOptions: { globals: globals.browser },
  },
]
