# Build from the project's root: docker build --file __folder__/Dockerfile --tag tasks .
FROM node:26-slim
WORKDIR /app
# A tarball of memoir must be next to package.json, and installed from there.
COPY package.json package-lock.json *.tgz ./
RUN npm ci --omit=dev
COPY __folder__ __folder__
# COPY keeps the modes of files and gives them to root, so those written under umask 077 would be unreadable.
RUN chmod -R a+rX package.json __folder__
# A new named volume takes its owner from this folder. 1000 is the image's user "node".
RUN install -d -o 1000 -g 1000 -m 700 /data
USER 1000:1000
ENV NODE_ENV=production
EXPOSE 3000
# With BACKUP_URL, the server also restores and backs up its data.
# Without npm or a shell in between, the server receives SIGTERM.
CMD ["node", "--import", "./__folder__/stop-early.mjs", "__folder__/main.ts"]
