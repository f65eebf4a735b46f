// Express on $PORT. /work appends to $DIR/started, and runs until $DIR/release exists.
// /webhooks appends to $DIR/attempts. The first time, the process dies during its response.

import { appendFileSync, existsSync } from "node:fs"
import { createRequire } from "node:module"
import { setTimeout as sleep } from "node:timers/promises"

const express = createRequire(process.env.MODULES + "/")("express")

express()
  .get("/page", (request, response) => response.send("done"))
  .get("/events", (request, response) => {
    response.set({ "Content-Type": "text/event-stream", "X-Accel-Buffering": "no" })
    response.write("data: first\n\n")
  })
  .get("/work", async (request, response) => {
    appendFileSync(`${process.env.DIR}/started`, "+")
    while (!existsSync(`${process.env.DIR}/release`)) await sleep(50)
    response.send("done")
  })
  .post("/webhooks", express.json(), (request, response) => {
    const isFirst = !existsSync(`${process.env.DIR}/attempts`)
    appendFileSync(`${process.env.DIR}/attempts`, "+")
    response.write("working", () => (isFirst ? process.exit(1) : response.end()))
  })
  .listen(Number(process.env.PORT), "127.0.0.1")
