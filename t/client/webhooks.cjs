// Verifies deliveries with a Standard Webhooks library in the folder $MODULES.
// Reads JSON lines { secret, headers, body }, and prints "ok" or why not for
// each. With a "library", it uses that one and prints the object that it returns.

const { createRequire } = require("node:module")
const { createInterface } = require("node:readline")

const load = createRequire(process.env.MODULES + "/")

createInterface({ input: process.stdin }).on("line", (line) => {
  const { secret, headers, body, library } = JSON.parse(line)
  const { Webhook } = load(library ?? "standardwebhooks")
  try {
    const event = new Webhook(secret).verify(Buffer.from(body, "base64").toString("utf8"), headers)
    console.log(library ? JSON.stringify(event ?? null) : "ok")
  } catch (err) {
    console.log(String(err))
  }
})
