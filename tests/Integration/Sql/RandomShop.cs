namespace Millrace.Integration.Sql;

/// <summary>A view of the columns id, name and detail, in which a user knows that id is unique.</summary>
internal sealed record ShopView(string Query, string Options = "");

/// <summary>Writes random views of a shop's tables, and random transactions on them.</summary>
internal sealed class RandomShop(Random random)
{
    public const string Tables = """
        CREATE TABLE customers (id int PRIMARY KEY, code varchar(9) UNIQUE, name text);
        CREATE TABLE orders (id bigint PRIMARY KEY, customer int, code text, cents int);
        CREATE TABLE lines (id int PRIMARY KEY, order_id int, sku text);
        INSERT INTO customers SELECT n, nullif('c' || n, 'c6'), 'm' || n % 3 FROM generate_series(1, 6) n;
        INSERT INTO orders SELECT n, n % 7, 'c' || n % 8, n % 5 FROM generate_series(1, 19) n;
        INSERT INTO lines SELECT n, n % 17, 's' || n % 4 FROM generate_series(1, 30) n
        """;

    /// <summary>One view of each shape for which the key is inferred.</summary>
    public List<ShopView> InferredViews() =>
    [
        new($"SELECT o.id, c.name, {OfLines()} AS detail FROM {Orders()} {Lines()} {Filter()} GROUP BY o.id, c.name"),
        new($"SELECT o.id, c.name, {OfLines()} AS detail FROM {Orders()} {Lines()} {Filter()} GROUP BY o.id, c.id"),
        new($"SELECT o.id, c.name, c.id AS detail FROM orders o {Join()} customers c ON c.code = o.code {Filter()}"),
        new($"SELECT DISTINCT o.id, upper(c.name) AS name, o.cents AS detail FROM {Orders()} {Lines()} {Filter()}"),
        new($"SELECT c.id, c.name, sum(o.cents) AS detail FROM customers c {Join()} orders o ON {Buys()} "
            + $"GROUP BY {Pick("c.name, c.id", "c.id, c.code, c.name")}"),
        new($"SELECT l.id, c.name, o.cents AS detail FROM {Orders()} JOIN lines l ON l.order_id = o.id {Filter()}"),
        new($"SELECT o.id, c.name, {OfOrder()} AS detail FROM {Orders()} {Filter()}"),
        new($"SELECT c.code AS id, c.name, count(o.id) AS detail FROM customers c {Join()} orders o ON {Buys()} "
            + "WHERE c.code IS NOT NULL GROUP BY c.code, c.name"),
    ];

    /// <summary>Views that need a declared key, and one whose key is wider than its sinks'.</summary>
    public List<ShopView> DeclaredViews() =>
    [
        new($"SELECT o.id, c.name, o.cents AS detail FROM {Orders()} UNION ALL SELECT -id, sku, order_id FROM lines",
            "WITH (key = 'id')"),
        new("SELECT id, c.name, o.cents AS detail FROM orders o FULL JOIN customers c USING (id)", "WITH (key = 'id')"),
        new($"SELECT o.id, c.name, {OfLines()} AS detail FROM orders o {Join()} customers c ON c.id = o.customer "
            + $"{Lines()} GROUP BY o.id, c.name", "WITH (key = 'id, name')"),
    ];

    public string Transaction() => string.Join("; ", Enumerable.Range(0, random.Next(1, 5)).Select(_ => Change()));

    private string Change()
    {
        var customer = random.Next(1, 8);
        var order = random.Next(1, 24);
        var code = $"'c{random.Next(8)}'";
        var name = Pick("NULL", "'ann'", "'bob'", "'eve'", "'zoe'");
        return Pick(
            $"UPDATE customers SET name = {name} WHERE id % 3 = {customer % 3}",
            $"UPDATE customers SET code = NULL WHERE code = {code}; INSERT INTO customers VALUES "
                + $"({customer}, {code}, {name}) ON CONFLICT (id) DO UPDATE SET code = {code}",
            $"INSERT INTO orders VALUES ({order}, {customer}, {code}, {random.Next(5)}) ON CONFLICT (id) "
                + $"DO UPDATE SET customer = {customer}, code = {code}, cents = excluded.cents",
            $"UPDATE orders SET id = {order} WHERE id = {random.Next(1, 24)} "
                + $"AND {order} NOT IN (SELECT id FROM orders)",
            $"INSERT INTO lines VALUES ({random.Next(1, 40)}, {order}, {code}) ON CONFLICT (id) "
                + $"DO UPDATE SET order_id = {order}",
            $"DELETE FROM {Pick("customers", "orders", "lines")} WHERE id = {order}");
    }

    private string Pick(params string[] choices) => choices[random.Next(choices.Length)];

    private string Join() => Pick("JOIN", "LEFT JOIN");

    private string Buys() => Pick("c.id = o.customer", "c.code = o.code") + Pick("", "", " AND o.cents <> c.id");

    private string Orders() =>
        $"{Pick($"orders o {Join()} customers c", "customers c RIGHT JOIN orders o")} ON {Buys()}";

    private string Lines() => $"{Join()} lines l ON l.order_id = o.id";

    private string Filter() => Pick("", "WHERE o.cents > 0", "WHERE o.id IN (SELECT order_id FROM lines)");

    private string OfLines() => Pick("count(l.id)", "max(l.sku)", "string_agg(l.sku, ',' ORDER BY l.id)");

    private string OfOrder() => Pick("rank() OVER (PARTITION BY c.name ORDER BY o.cents)",
        $"(SELECT {OfLines()} FROM lines l WHERE l.order_id {Pick("=", "<")} o.id)");
}
