namespace Millrace.Integration.Upgrade.Recorded;

/// <summary>Shops with their copies in one server. A copy has its source's rows, columns and indexes.</summary>
internal sealed class RelationalShops(IRelationalServer server) : Shops(server, server)
{
    public override async Task CreateAsync(string shop, string note)
    {
        var orders = Enumerable.Range(1, 9).Select(id => $"({id}, {1 + id % 2}, {id}.25, '{note}', '2024-02-2{id}')");
        await Target.CreateDatabaseAsync(shop);
        await Target.Database(shop).RunAsync($"""
            CREATE TABLE customers (id int PRIMARY KEY, name varchar(40) NOT NULL);
            CREATE TABLE orders (id int PRIMARY KEY, customer int, total decimal(8, 2), note text, day date);
            CREATE INDEX by_customer ON orders (customer);
            ALTER TABLE orders ADD CONSTRAINT buyer FOREIGN KEY (customer) REFERENCES customers (id);
            INSERT INTO customers VALUES (1, 'Zoë'), (2, '{Unchanged}');
            INSERT INTO orders VALUES {string.Join(", ", orders)}
            """);
    }

    public override Task ChangeAsync(string shop, int order) => Target.Database(shop).RunAsync($"""
        BEGIN;
        DELETE FROM orders WHERE id = {order};
        UPDATE orders SET total = total + 100 WHERE id = {order + 1};
        INSERT INTO customers (id, name) VALUES ({100 + order}, 'new');
        INSERT INTO orders (id, customer, total) VALUES ({100 + order}, {100 + order}, 1000.50);
        COMMIT
        """);

    public override Task MigrateAsync(string shop) => Target.Database(shop).RunAsync(
        "ALTER TABLE orders ADD pieces int DEFAULT 1",
        "UPDATE orders SET pieces = 3 WHERE id = 9",
        "ALTER TABLE orders RENAME COLUMN note TO remark",
        "CREATE TABLE gifts (id int PRIMARY KEY)",
        "INSERT INTO gifts VALUES (1), (2)");

    /// <summary>The trigger appends to a new customer's name, which shows if it also fires in a copy.</summary>
    public Task AddTriggerAsync(string shop)
    {
        const string Trigger = "CREATE TRIGGER greet BEFORE INSERT ON customers FOR EACH ROW";
        var database = Target.Database(shop);
        return database.RunAsync(!database.IsPostgres ? $"{Trigger} SET NEW.name = concat(NEW.name, '!')" : $"""
            CREATE FUNCTION greet() RETURNS trigger LANGUAGE plpgsql
              AS $$ BEGIN NEW.name = NEW.name || '!'; RETURN NEW; END $$;
            {Trigger} EXECUTE FUNCTION greet()
            """);
    }

    public override Task<string> ExpectedAsync(string shop) => Target.Database(shop).ContentsAsync(withDdl: true);

    public override Task<string> CopiedAsync(string shop) => CopyOf(shop).TryContentsAsync(withDdl: true);
}
