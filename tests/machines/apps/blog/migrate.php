<?php // Converts the database before the server starts, as 'wp core update-db' does in the entry point of some images.
define('WP_INSTALLING', true);
$_SERVER += ['HTTP_HOST' => 'blog.example.com'];
while (!@fsockopen('db', 3306)) sleep(1);
require '/usr/src/wordpress/wp-load.php';
require ABSPATH . 'wp-admin/includes/upgrade.php';
if (is_blog_installed() && ($from = get_option('db_version')) != $wp_db_version) {
    wp_upgrade();
    echo "migrated from $from to ", get_option('db_version'), "\n";
}
