using System.Globalization;
using Millrace.Shared;
using static Millrace.Integration.Sql.WireClient;

namespace Millrace.Integration.Sql;

public sealed partial class SqlPortTests
{
    private const short Zero = 0, One = 1;

    private static readonly byte[] Sync = Message('S');

    [Fact]
    public void TheExtendedProtocolSuspendsPortalsAndSkipsToSyncAfterAnError()
    {
        using var client = LoggedIn(server.Port);
        Expect("1tT2DDsDCZ", Message('P', "s", "SELECT id FROM orders WHERE id > $1", Zero), Message('D', 'S', "s"),
            Message('B', "p", "s", Zero, One, 1, '0', Zero), Message('E', "p", 2), Message('E', "p", 2), Sync);
        Expect("E(34000)Z", Message('E', "p", 0), Message('P', "", "SELECT 1", Zero), Sync);
        Expect("E(22P02)Z", Message('B', "", "s", Zero, One, 1, 'x', Zero), Sync);
        Expect("E(22P03)Z", Message('B', "", "s", One, One, One, 1, 'x', Zero), Sync);
        Expect("E(08P01)Z", Message('B', "", "s", Zero, Zero, Zero), Sync);
        Expect("E(42P05)Z", Message('P', "s", "", Zero), Sync);
        Expect("IZ", Message('Q', "-- nothing"));
        Expect("TDCE(42P01)Z", Message('Q', "SELECT 1; TABLE absent; SELECT 3"));
        Expect("E(22021)Z", Message('Q', new byte[] { 0xff, 0 }));
        Expect("E(54000)Z", Message('Q', new string(' ', 5 << 20)));
        Expect("E(22023)Z", Message('Q', "SET TIME ZONE 'Asia/Nowhere'"));
        Expect("E(0A000)Z", Message('Q', "BEGIN ISOLATION LEVEL SNAPSHOT"));
        client.Send(Message('Q', "SET statement_timeout = '100ms'; SUBSCRIBE spent WITH (snapshot = false)"));
        Assert.Matches(@"^CT?E\(57014\)Z$", client.Until('Z'));
        Expect("E(08P01)", Message('?'));

        void Expect(string types, params byte[][] messages)
        {
            client.Send(messages);
            Assert.Equal(types, client.Until('Z'));
        }
    }

    [Fact]
    public async Task ASlowSubscriberDelaysNoOtherClientAndMissesNothing()
    {
        const int Rows = 100;
        await server.RunAsync("CREATE STREAM bulk (n int) WITH (topic = 'bulk', format = 'json');"
            + $"INSERT INTO bulk VALUES {string.Join(',', Enumerable.Range(0, Rows).Select(n => $"({n})"))}");
        using var slow = LoggedIn(server.Port);

        // The 20 MB exceed the buffers of both sockets.
        slow.Send(Message('Q', "SUBSCRIBE (SELECT n, repeat('x', 200000) FROM bulk)"));
        Assert.Equal("TD", slow.Until('D'));
        await server.RunAsync("INSERT INTO bulk VALUES (-1)");
        Assert.Equal(Rows + 1L, await server.RunAsync("SELECT count(*) FROM bulk"));
        Assert.All(Enumerable.Range(0, Rows), _ => Assert.Equal('D', slow.Read().Type));
    }

    [Fact]
    public async Task IdleSubscriptionsEndWhenTheirClientsLeave()
    {
        for (var round = 0; round < 2; round++)
        {
            var clients = new List<WireClient>();
            await Poll.Until(() =>
            {
                var client = LoggedIn(server.Port);
                client.Send(Message('Q', "SUBSCRIBE (SELECT id FROM orders WHERE id = 1)"));
                if (client.Read().Type == 'T' && client.Read().Type == 'D')
                    clients.Add(client);
                else
                    client.Dispose();
                return clients.Count == SqlPortServer.MaxStatements;
            }, () => $"only {clients.Count} subscriptions have started");
            clients.ForEach(client => client.Send(Message('X')));
            clients.ForEach(client => client.EndOutput());
            Assert.All(clients, client => client.Rest());
            clients.ForEach(client => client.Dispose());
        }
    }

    [Fact]
    public async Task MutatedConversationsGetAResponseOrAreClosed()
    {
        var isFull = Environment.GetEnvironmentVariable("MILLRACE_FAULTS") == "full";
        var seed = int.Parse(Environment.GetEnvironmentVariable("MILLRACE_SEED") ?? "1", CultureInfo.InvariantCulture);
        byte[][] corpus =
        [
            Message('P', "s", "SELECT $1, $2, $3 + 1", (short)2, 1700, 1009), Message('D', 'S', "s"),
            Message('B', "p", "s", One, One, (short)3, 10, One, Zero, Zero, One, (short)7, 25, 1, 0, 25, 1, 1, 1, 'a',
                4, 5, One, One),
            Message('D', 'P', "p"), Message('E', "p", 1), Message('H'), Message('E', "p", 0), Message('C', 'P', "p"),
            Sync, Message('Q', "BEGIN READ ONLY; DECLARE c CURSOR FOR VALUES (1), (2); FETCH 1 IN c; CLOSE c; COMMIT"),
            Message('Q', "COPY (SELECT format_type(23, -1)) TO STDOUT (FORMAT csv); SET x TO 1"),
            Message('Q', "SET LOCAL search_path = a, public; SHOW ALL; DEALLOCATE s; DISCARD ALL"),
        ];
        var (random, withErrors) = (new Random(seed), 0);
        for (var i = 0; i < (isFull ? 30_000 : 200); i++)
        {
            List<byte[]> messages = [Startup, .. corpus];
            var (at, other) = (random.Next(messages.Count), random.Next(1, messages.Count));
            var bytes = messages[at] = [.. messages[at]];
            if (i > 0 && random.Next(5) == 0)
                messages.Insert(other, bytes);
            for (var changes = i == 0 ? 0 : random.Next(1, 3); changes > 0; changes--)
                bytes[random.Next(bytes.Length)] = (byte)(random.Next(3) > 0 ? random.Next(128) : -random.Next(2));
            using var client = new WireClient(server.Port);
            client.Send([.. messages]);
            client.EndOutput();
            var response = client.Rest();
            Assert.False(response.Contains("CXX000", StringComparison.Ordinal), $"seed {seed}, {i}: {response}");
            Assert.True(i > 0 || response.Split("SERROR").Length == 2, response);
            withErrors += response.Split("SERROR").Length > 2 ? 1 : 0;
        }

        Assert.InRange(withErrors, 40, int.MaxValue);
        Assert.Equal(3L, await server.RunAsync("SELECT count(*) FROM orders"));
        Assert.False(server.Server.Errors.Contains("SQL connection", StringComparison.Ordinal), server.Server.Errors);
    }
}
