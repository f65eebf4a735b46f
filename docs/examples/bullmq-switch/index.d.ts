export * from "bullmq-original"
