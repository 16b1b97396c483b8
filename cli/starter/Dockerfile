# Build from the project's root: docker build --file __folder__/Dockerfile --tag tasks .
FROM node:24-slim
WORKDIR /app
# If you install memoir from a tarball, keep that next to package.json.
COPY package.json package-lock.json *.tgz ./
RUN npm ci --omit=dev
COPY __folder__ __folder__
# A new named volume takes its owner from this folder. 1000 is the image's user "node".
RUN install -d -o 1000 -g 1000 -m 700 /data
USER 1000:1000
ENV NODE_ENV=production
EXPOSE 3000
# With BACKUP_URL, the server also restores and backs up its data.
# Without npm or a shell in between, the server receives SIGTERM.
CMD ["node", "--import", "tsx", "__folder__/main.ts"]
