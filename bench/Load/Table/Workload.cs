namespace Millrace.Load.Table;

/// <summary>A PostgreSQL schema with its rows, and with a transaction that changes them.</summary>
/// <param name="Tables">The DDL, with the table ticks, whose rows mark places in the log.</param>
/// <param name="Fill">Inserts the rows.</param>
/// <param name="Transaction">Statements of PL/pgSQL.</param>
/// <param name="Names">The tables that are compared.</param>
internal sealed record Workload(
    string Title, string Tables, string Fill, string Transaction, IReadOnlyList<string> Names)
{
    private const string Ticks =
        "CREATE TABLE ticks (id bigserial PRIMARY KEY, at timestamptz DEFAULT clock_timestamp())";

    public string Digest => "SELECT ARRAY[" + string.Join(", ",
        Names.Select(name => $"(SELECT count(*) || ':' || sum(hashtext(t::text)) FROM {name} t)")) + "]::text";

    /// <summary>pgbench's tables and transaction, with a key for the history.</summary>
    public static Workload OfPgbench(int size)
    {
        const int AccountsPerBranch = 100_000;
        var branches = Math.Max(1, size / AccountsPerBranch);
        var accounts = branches * AccountsPerBranch;
        return new("pgbench", $"""
            CREATE TABLE branches (bid int PRIMARY KEY, bbalance int, filler char(88));
            CREATE TABLE tellers (tid int PRIMARY KEY, bid int, tbalance int, filler char(84));
            CREATE TABLE accounts (aid int PRIMARY KEY, bid int, abalance int, filler char(84));
            CREATE TABLE history (id bigserial PRIMARY KEY, tid int, bid int, aid int, delta int, mtime timestamp,
                filler char(22));
            {Ticks}
            """, $"""
            INSERT INTO branches SELECT n, 0 FROM generate_series(1, {branches}) n;
            INSERT INTO tellers SELECT n, (n + 9) / 10, 0 FROM generate_series(1, {10 * branches}) n;
            INSERT INTO accounts SELECT n, (n - 1) / {AccountsPerBranch} + 1, 0, ''
                FROM generate_series(1, {accounts}) n
            """, $"""
            DECLARE account int := {Any(accounts)}; teller int := {Any(10 * branches)}; branch int := {Any(branches)};
                amount int := {Any(10_000)} - 5000;
            BEGIN
                UPDATE accounts SET abalance = abalance + amount WHERE aid = account;
                UPDATE tellers SET tbalance = tbalance + amount WHERE tid = teller;
                UPDATE branches SET bbalance = bbalance + amount WHERE bid = branch;
                INSERT INTO history (tid, bid, aid, delta, mtime) VALUES (teller, branch, account, amount, now());
            END;
            """, ["branches", "tellers", "accounts", "history"]);
    }

    /// <summary>A shop: orders of twelve columns with three secondary indexes, their customers, and carts.</summary>
    public static Workload OfApplication(int size)
    {
        var (customers, carts) = (size / 5, size / 20);
        return new("application", $"""
            CREATE TABLE customers (id bigserial PRIMARY KEY, email text NOT NULL UNIQUE, name text, orders int,
                last_seen timestamptz);
            CREATE TABLE orders (id bigserial PRIMARY KEY, token uuid NOT NULL UNIQUE, customer bigint NOT NULL,
                status varchar(20) NOT NULL, total numeric(12, 2), currency char(3), items int, is_gift boolean,
                tags text[], details jsonb, created_at timestamptz, updated_at timestamptz);
            CREATE INDEX ON orders (customer);
            CREATE INDEX ON orders (status, created_at);
            CREATE TABLE carts (id bigserial PRIMARY KEY, customer bigint, contents jsonb);
            {Ticks}
            """, $"""
            INSERT INTO customers (email, name, orders, last_seen)
                SELECT 'customer' || n || '@example.com', 'Customer ' || n, 0, now()
                FROM generate_series(1, {customers}) n;
            {Orders(customers)} FROM generate_series(1, {size}) n;
            {Carts(customers)} FROM generate_series(1, {carts}) n
            """, $"""
            DECLARE buyer bigint := {Any(customers)}; sent bigint := {Any(size)}; cart bigint;
            BEGIN
                {Orders(customers)};
                UPDATE orders SET status = 'sent', updated_at = now() WHERE id = sent;
                UPDATE customers SET orders = orders + 1, last_seen = now() WHERE id = buyer;
                {Carts(customers)} RETURNING id - {carts} INTO cart;
                DELETE FROM carts WHERE id = cart;
            END;
            """, ["customers", "orders", "carts"]);
    }

    /// <summary>A help desk: tickets of seven columns, their users and notes. A transaction has two or four changes.
    /// </summary>
    public static Workload OfHelpDesk(int size)
    {
        var users = size / 10;
        var tickets = "INSERT INTO tickets (owner, title, state, price, due, changed_at) "
            + $"SELECT {Any(users)}, 'Ticket ' || md5(n::text), 'open', n % 50000 / 100.0, current_date + n % 300, "
            + "clock_timestamp()";
        return new("helpdesk", $"""
            CREATE TABLE users (id bigserial PRIMARY KEY, email text NOT NULL UNIQUE, credits int, is_active boolean);
            CREATE TABLE tickets (id bigserial PRIMARY KEY, owner bigint NOT NULL, title text, state text,
                price numeric(10, 2), due date, changed_at timestamptz);
            CREATE TABLE notes (id bigserial PRIMARY KEY, ticket bigint NOT NULL, body text, at timestamptz);
            CREATE INDEX ON tickets (owner);
            CREATE INDEX ON notes (ticket);
            {Ticks}
            """, $"""
            INSERT INTO users (email, credits, is_active)
                SELECT 'user' || n || '@example.com', 0, true FROM generate_series(1, {users}) n;
            {tickets} FROM generate_series(1, {size}) n;
            INSERT INTO notes (ticket, body, at) SELECT n, md5(n::text), now() FROM generate_series(1, {users}) n
            """, $"""
            DECLARE solved bigint := {Any(size)};
            BEGIN
                UPDATE tickets SET state = 'solved', changed_at = now() WHERE id = solved;
                INSERT INTO notes (ticket, body, at) VALUES (solved, md5(n::text), now());
                IF n % 2 = 0 THEN
                    UPDATE users SET credits = credits + 1 WHERE id = 1 + solved % {users};
                    {tickets};
                END IF;
            END;
            """, ["users", "tickets", "notes"]);
    }

    /// <summary>Commits so many transactions. They need no flushes of their own, because only their log is read.
    /// </summary>
    public string Backlog(int transactions) => $"""
        DO $$ BEGIN FOR n IN 1..{transactions} LOOP
            SET LOCAL synchronous_commit = off;
            {Transaction}
            COMMIT;
        END LOOP; END $$
        """;

    private static string Any(int highest) => $"1 + floor(random() * {highest})";

    private static string Orders(int customers) => $"""
        INSERT INTO orders (token, customer, status, total, currency, items, is_gift, tags, details, created_at,
            updated_at)
        SELECT gen_random_uuid(), {Any(customers)}, 'new', 500 * random(), 'EUR', 1 + n % 7, n % 11 = 0,
            ARRAY['web', 'campaign-' || n % 40],
            jsonb_build_object('street', n || ' Mill Lane', 'city', 'Leeds', 'weight', n % 900, 'note', md5(n::text)),
            clock_timestamp(), now()
        """;

    private static string Carts(int customers) =>
        $"INSERT INTO carts (customer, contents) SELECT {Any(customers)}, jsonb_build_array(n % 1000, n % 77)";
}
