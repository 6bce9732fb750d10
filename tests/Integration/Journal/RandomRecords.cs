using System.Security.Cryptography;
using System.Text;
using Millrace.Connect.Journal;
using Millrace.Schemas.Journal;

namespace Millrace.Integration.Journal;

/// <summary>Writes records that resemble each other as change events do, and some that are no JSON at all.</summary>
internal sealed class RandomRecords(Random random)
{
    private static readonly string[] Values =
        ["null", "true", "\"\"", "-0.50", "\"a\\\"},:\\\\\"", "[1,{\"a\":\"]\"}]", "{\"x\":{}}", "\"é😀\""];

    /// <summary>The line that <see cref="Write"/> has returned for an entry, or a commit's position.</summary>
    public static string Describe(JournalEntry entry) => entry switch
    {
        ChangeEntry { Record: var it } change =>
            Describe(change.Topic, change.Table?.Name, it.Key, it.Value, it.Headers),
        CopyEntry copy => copy.Reason,
        _ => ((CommitEntry)entry).Position.Source,
    };

    /// <param name="writer">Receives one record.</param>
    /// <param name="bytes">The size of a value that cannot be compressed; 0 for an ordinary one.</param>
    public string Write(JournalWriter writer, int bytes = 0)
    {
        var table = random.Next(4) is > 0 and var number ? $"t{number}" : "";
        var (key, value) = (Text(), bytes > 0 ? Noise(bytes) : Text());
        KeyValuePair<string, byte[]?>[] headers =
            [.. Enumerable.Range(0, random.Next(3)).Select(at => KeyValuePair.Create($"h{at}", Text()))];
        writer.Change(new ChannelName($"topic.{table}", "s", table), key!, value!, headers);
        return Describe($"topic.{table}", table, key, value, headers);
    }

    private static string Describe(
        string topic, string? table, byte[]? key, byte[]? value, IEnumerable<KeyValuePair<string, byte[]?>> headers) =>
        $"{topic} {table} {Digest(key)} {Digest(value)} {string.Concat(headers.Select(h => h.Key + Digest(h.Value)))}";

    private static string Digest(byte[]? bytes) =>
        bytes is null ? "null" : Convert.ToHexString(SHA256.HashData(bytes), 0, 8);

    private byte[]? Text()
    {
        var payload = $$"""{"before":{{Row()}},"after":{{Row()}},"lsn":{{Value()}}}""";
        var json = Encoding.UTF8.GetBytes($$"""{"schema":{"version":{{random.Next(2)}}},"payload":{{payload}}}""");
        return random.Next(200) switch
        {
            0 => Noise(EntryOutput.MaxInlineBytes + random.Next(-1, 2)),
            < 10 => null,
            < 20 => Noise(random.Next(4)),
            < 30 => json[..random.Next(json.Length)],
            < 40 => Encoding.UTF8.GetBytes(payload),
            _ => json,
        };
    }

    private string Row() => random.Next(3) == 0 ? "null" : $$"""{"id":{{Value()}},"v":{{Value()}}}""";

    private string Value() => random.Next(5) switch
    {
        0 => $"{random.Next(-20, 120)}",
        1 => $"\"{random.GetString("0199", 25)}:{random.Next(1000):000}\"",
        2 => $"\"same {random.GetString("aaaaaab", random.Next(30, 32))} same\"",
        _ => Values[random.Next(Values.Length)],
    };

    private byte[] Noise(int length)
    {
        var bytes = new byte[length];
        random.NextBytes(bytes);
        return bytes;
    }
}
