// Express from the folder $MODULES on $PORT, with two requests per minute and address.

import { createRequire } from "node:module"

const require = createRequire(process.env.MODULES + "/")
const express = require("express")
const { rateLimit } = require("express-rate-limit")

express()
  .set("trust proxy", 1)
  .use(rateLimit({ limit: 2 }))
  .post("/render", (request, response) => response.send(`rendered for ${request.ip}`))
  .listen(Number(process.env.PORT), "127.0.0.1")
