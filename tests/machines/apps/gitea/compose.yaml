# Gitea with PostgreSQL, laid out as Gitea's manual advises: bind folders, a named network, and a second port for git over ssh.
x-pryvd:
  routes: { git.example.com: server-3000 }
networks:
  gitea: { external: false }
services:
  server:
    image: gitea/gitea:1.25.4
    container_name: gitea
    restart: always
    networks: [gitea]
    depends_on: [db]
    ports: ["3000:3000", "222:2222"]
    volumes:
      - ./gitea:/data
      - /etc/timezone:/etc/timezone:ro
      - /etc/localtime:/etc/localtime:ro
    environment:
      RELEASE: "1"
      GITEA__database__DB_TYPE: postgres
      GITEA__database__HOST: db:5432
      GITEA__database__NAME: gitea
      GITEA__database__USER: gitea
      GITEA__database__PASSWD: ${DB_PASSWORD}
      GITEA__server__ROOT_URL: https://git.example.com/
      GITEA__server__START_SSH_SERVER: "true"
      GITEA__server__SSH_PORT: 222
      GITEA__server__SSH_LISTEN_PORT: 2222
      GITEA__server__OFFLINE_MODE: "true"
      GITEA__security__INSTALL_LOCK: "true"
      GITEA__cron_0X2E_update_checker__ENABLED: "false"
  db:
    image: postgres:15
    restart: always
    networks: [gitea]
    volumes: ["./postgres:/var/lib/postgresql/data"]
    environment: { POSTGRES_USER: gitea, POSTGRES_DB: gitea, POSTGRES_PASSWORD: "${DB_PASSWORD}" }
