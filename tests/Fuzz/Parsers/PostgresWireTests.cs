using System.Globalization;
using System.Text;
using Millrace.Streams.Postgres;
using Millrace.Streams.Values;

namespace Millrace.Fuzz.Parsers;

/// <summary>What PostgreSQL's clients send is accepted or refused. SqlPortTests mutates whole conversations.</summary>
public sealed class PostgresWireTests
{
    private static readonly int Inputs =
        Environment.GetEnvironmentVariable("MILLRACE_FAULTS") == "full" ? 500_000 : 5000;

    private static readonly int Seed =
        int.Parse(Environment.GetEnvironmentVariable("MILLRACE_SEED") ?? "1", CultureInfo.InvariantCulture);

    /// <summary>The first byte of an input selects the type.</summary>
    [Fact]
    public void AnAcceptedBinaryValueIsWrittenBackUnchanged()
    {
        (int Oid, string Text)[] values =
        [
            (16, "t"), (21, "7"), (700, "1.5"), (1082, "2024-01-31"), (1083, "10:00:00"), (1184, "2024-01-31 10:00:00"),
            (1186, "1 day 02:00:00"), (1700, "-12345.678"), (3802, """{"a": [1]}"""), (1009, "{a,NULL}"),
            (1231, "{0.5,10000}"), (2950, "00112233-4455-6677-8899-aabbccddeeff"),
        ];
        Fuzz(input =>
        {
            var wire = PgType.Find(values[input.FirstOrDefault() % values.Length].Oid)!;
            var value = PgValues.Read(input.AsMemory(Math.Min(1, input.Length)), wire, wire.Type, isBinary: true);
            Assert.Equal(SqlText.Format(value, wire.Type),
                SqlText.Format(PgValues.Read(Binary(value, wire.Type), wire, wire.Type, isBinary: true), wire.Type));
        }, values.Select((it, i) => PgType.Find(it.Oid)!.Type is var type
            ? (byte[])[(byte)i, .. Binary(SqlText.Parse(it.Text, type), type)] : []));
    }

    [Fact]
    public void MutatedCommandsDoNoHarm() => Fuzz(
        input => PgCommand.Parse(Encoding.UTF8.GetString(input)),
        new[]
        {
            "COPY (SUBSCRIBE v) TO STDOUT WITH (FORMAT csv, HEADER true); COPY t TO STDOUT",
            "DECLARE \"c\" NO SCROLL CURSOR WITH HOLD FOR SELECT 1; FETCH FORWARD 5 FROM c WITH (timeout = '1s')",
            "SELECT 1 FROM pg_class c WHERE c.relname OPERATOR(pg_catalog.~) '^a$' COLLATE pg_catalog.default",
            "CREATE SCHEMA IF NOT EXISTS s; ALTER TABLE s.t RENAME TO u; MOVE 2 IN c; SELECT 's.u'::regclass",
        }.Select(Encoding.UTF8.GetBytes));

    private static byte[] Binary(Datum value, SqlType type)
    {
        using var bytes = new MemoryStream();
        var wire = new PgStream(bytes);
        PgValues.Write(wire, value, type, isBinary: true);
        wire.FlushAsync(TestContext.Current.CancellationToken).GetAwaiter().GetResult();
        return bytes.ToArray()[4..];
    }

    private static void Fuzz(Action<byte[]> parse, IEnumerable<byte[]> corpus) => Assert.InRange(
        new ParserTarget([.. corpus], input =>
        {
            try
            {
                parse(input);
                return true;
            }
            catch (SqlException)
            {
                return false;
            }
        }, MaxAllocated: 4 << 20).Run(Seed, Inputs), 1, Inputs - 1);
}
