create table orders (id serial primary key, item text not null, done bool not null default false);
