# Build from the project's root: docker build --file __folder__/Dockerfile --tag tasks .
FROM node:26-slim AS packages
WORKDIR /app
# The tarballs of memoir must be next to package.json, and installed from there.
COPY package.json package-lock.json *.tgz ./
RUN npm ci --omit=dev

FROM golang:1.27 AS raftd
WORKDIR /src
COPY --from=packages /app/node_modules/memoir/raftd ./
RUN CGO_ENABLED=0 go build -trimpath -buildvcs=false -o bin/raftd .

FROM packages AS compiled
COPY --from=raftd /src/bin node_modules/memoir/raftd/bin

# "packages" uses the prebuilt raftd, whose tarball must be in the dependencies; BuildKit then skips Go's stage.
# "compiled" builds raftd from its source.
FROM __stage__
COPY __folder__ __folder__
# COPY keeps the modes of files and gives them to root, so those written under umask 077 would be unreadable.
RUN chmod -R a+rX package.json __folder__
# A new named volume takes its owner from this folder. 1000 is the image's user "node".
RUN install -d -o 1000 -g 1000 -m 700 /data
USER 1000:1000
ENV NODE_ENV=production
EXPOSE 3000 7400 9400
# Without npm or a shell in between, the node receives SIGTERM.
CMD ["node", "--import", "./__folder__/stop-early.mjs", "__folder__/main.ts"]
