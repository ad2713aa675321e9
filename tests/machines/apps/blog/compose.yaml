# WordPress with MariaDB, laid out as the image's manual advises: two named volumes, no health checks and no depends_on.
x-pryvd:
  routes: { blog.example.com: wordpress }
services:
  wordpress:
    image: wordpress:6.1
    restart: always
    ports: ["8080:80"]
    volumes: ["wordpress:/var/www/html", "./php.ini:/etc/php/8.2/apache2/conf.d/site.ini:ro"]
    environment:
      RELEASE: "1"
      WORDPRESS_DB_HOST: db
      WORDPRESS_DB_USER: blog
      WORDPRESS_DB_NAME: blog
      WORDPRESS_DB_PASSWORD: ${DB_PASSWORD}
      WORDPRESS_CONFIG_EXTRA: define('WP_HTTP_BLOCK_EXTERNAL', true); define('DISABLE_WP_CRON', true); define('AUTOMATIC_UPDATER_DISABLED', true);
  db:
    image: mariadb:10.11
    restart: always
    volumes: ["db:/var/lib/mysql"]
    environment: { MYSQL_DATABASE: blog, MYSQL_USER: blog, MYSQL_PASSWORD: "${DB_PASSWORD}", MYSQL_RANDOM_ROOT_PASSWORD: "1" }
volumes: { wordpress: {}, db: {} }
