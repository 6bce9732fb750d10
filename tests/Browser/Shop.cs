using System.Diagnostics;
using System.Globalization;
using Millrace.Integration.Connect;
using Millrace.Shared;

namespace Millrace.Browser;

/// <summary>
/// A shop that is open, for the console to show: customers order and look at pages, and services read what they do.
/// </summary>
internal sealed class Shop : IAsyncDisposable
{
    public const string Views = "page-views";

    /// <summary>REPLICA IDENTITY FULL has events tell what a row was before.</summary>
    private const string Tables = """
        CREATE TABLE customers (id int PRIMARY KEY, name text NOT NULL, email text NOT NULL);
        CREATE TABLE products (id int PRIMARY KEY, name text NOT NULL, price numeric(8, 2), stock int NOT NULL);
        CREATE TABLE orders (id int GENERATED ALWAYS AS IDENTITY PRIMARY KEY, customer int REFERENCES customers,
            status text NOT NULL, total numeric(8, 2), placed_at timestamptz NOT NULL DEFAULT now());
        ALTER TABLE orders REPLICA IDENTITY FULL;
        ALTER TABLE products REPLICA IDENTITY FULL;
        INSERT INTO customers SELECT i, first || ' ' || last, lower(first || '.' || last) || i || '@example.org'
            FROM generate_series(1, 2400) i,
            LATERAL (SELECT (ARRAY['Ada', 'Grace', 'Edsger', 'Barbara', 'Donald', 'Radia'])[1 + i % 6] AS first,
                (ARRAY['Lind', 'Moss', 'Reyes', 'Okafor', 'Sato', 'Novak', 'Haddad'])[1 + i % 7] AS last) names;
        INSERT INTO products SELECT i, (ARRAY['Oak', 'Linen', 'Steel', 'Wool', 'Glass'])[1 + i % 5] || ' '
            || (ARRAY['lamp', 'chair', 'kettle', 'clock', 'basket', 'shelf'])[1 + i % 6], 5 + i * 37 % 200 + 0.95, 9000
            FROM generate_series(1, 320) i;
        INSERT INTO orders (customer, status, total, placed_at) SELECT 1 + i * 7 % 2400, 'shipped',
            10 + i * 131 % 30000 / 100.0, now() - (18400 - i) * interval '70 seconds' FROM generate_series(1, 18400) i;
        ANALYZE;
        """;

    private const string Orders = """
        DO $$
        DECLARE newest int; pick int;
        BEGIN
            LOOP
                pick := random() * 300;
                INSERT INTO orders (customer, status, total) VALUES (1 + pick * 7, 'new', 10 + pick * 0.85)
                    RETURNING id INTO newest;
                UPDATE products SET stock = stock - 1 WHERE id = 1 + pick;
                UPDATE orders SET status = CASE status WHEN 'new' THEN 'paid' ELSE 'shipped' END
                    WHERE id = newest - pick / 4 AND status <> 'shipped';
                COMMIT;
                PERFORM pg_sleep(0.02);
            END LOOP;
        END $$;

        """;

    /// <summary>So many that somebody can watch how they are copied.</summary>
    private const string Moves = """
        CREATE TABLE stock (id bigint PRIMARY KEY, product int, shelf text, pieces int, moved_at timestamptz);
        INSERT INTO stock SELECT i, 1 + i % 320, 'A' || i % 48, i % 9 - 4, now() - (4e5 - i) * interval '1 second'
            FROM generate_series(1, 400000) i;
        ANALYZE;
        """;

    private static readonly TimeSpan BetweenViews = TimeSpan.FromMilliseconds(40);

    private readonly CancellationTokenSource _closing = new();
    private readonly List<ChildProcess> _programs = [];
    private readonly Process _orders;
    private readonly Task _visits;

    private Shop(PrivatePostgres postgres, MillraceServer server)
    {
        (Postgres, Server) = (postgres, server);
        _orders = postgres.Psql("shop");
        _orders.StandardInput.Write(Orders);
        _orders.StandardInput.Flush();
        _visits = VisitAsync(Start("produce", Views, "-k", " ").Input);
    }

    public PrivatePostgres Postgres { get; }

    public MillraceServer Server { get; }

    public static async Task<Shop> OpenAsync()
    {
        var postgres = await PrivatePostgres.StartAsync();
        await postgres.CreateDatabaseAsync("shop");
        await postgres.CreateDatabaseAsync("analytics");
        await postgres.SqlAsync("shop", Tables + Moves);
        var server = await MillraceServer.Start();
        foreach (var topic in new[]
        {
            $"{Views} -p 6 -c retention.ms=604800000 -c compression.type=zstd",
            "carts -p 6 -c cleanup.policy=compact",
        })
            await ChildProcess.Run("", MillraceServer.Program,
                ["topic", "create", "--bootstrap", server.Bootstrap, .. topic.Split(' ')]);
        foreach (var user in new[] { "billing", "recommendations", "reports" })
            await ChildProcess.Run($"secret of {user}\n", MillraceServer.Program,
                "user", "set", user, "--bootstrap", server.Bootstrap);
        return new Shop(postgres, server);
    }

    /// <summary>Another member of a group, which begins at the topic's first record.</summary>
    public ChildProcess Consume(string topic, string group, string client) => Start("consume", topic, "--group", group,
        "--from-beginning", "-X", $"client.id={client}", "-X", "auto.commit.interval.ms=1000");

    public async ValueTask DisposeAsync()
    {
        await _closing.CancelAsync();
        await _visits.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        foreach (var program in _programs)
            await program.DisposeAsync();
        _orders.Kill();
        _orders.Dispose();
        await Server.DisposeAsync();
        await Postgres.DisposeAsync();
        _closing.Dispose();
    }

    /// <summary>Nobody reads what it prints.</summary>
    private ChildProcess Start(params string[] command)
    {
        var program = ChildProcess.Start("/bin/sh", ["-c", "exec \"$@\" > /dev/null", "sh", MillraceServer.Program,
            .. command, "--bootstrap", Server.Bootstrap]);
        _programs.Add(program);
        return program;
    }

    private async Task VisitAsync(StreamWriter visits)
    {
        using var timer = new PeriodicTimer(BetweenViews);
        for (var visit = 0; await timer.WaitForNextTickAsync(_closing.Token); visit++)
        {
            for (var view = 0; view < 20; view++)
                await visits.WriteLineAsync(string.Create(CultureInfo.InvariantCulture,
                    $"visitor-{visit * 31 % 900 + view} {{\"page\":\"/products/{1 + visit * 17 % 320}\","
                    + $"\"seconds\":{2 + visit % 50},\"from\":\"{(view % 2 == 0 ? "search" : "newsletter")}\"}}"));
            await visits.FlushAsync(_closing.Token);
        }
    }
}
