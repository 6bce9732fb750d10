using System.Security.Cryptography;
using Millrace.Streams.Values;

namespace Millrace.Streams.Expressions;

// The UUIDs of the extension uuid-ossp that are derived from names, with which views make their keys.
public static partial class Functions
{
    private static Overload[] UuidFunctions(SqlType uuid) =>
    [
        Of("uuid_nil", [], uuid, _ => Datum.Of($"{Guid.Empty}")),
        Of("uuid_ns_dns", [], uuid, _ => Datum.Of("6ba7b810-9dad-11d1-80b4-00c04fd430c8")),
        Of("uuid_ns_url", [], uuid, _ => Datum.Of("6ba7b811-9dad-11d1-80b4-00c04fd430c8")),
        Of("uuid_ns_oid", [], uuid, _ => Datum.Of("6ba7b812-9dad-11d1-80b4-00c04fd430c8")),
        Of("uuid_generate_v3", [uuid, SqlType.Text], uuid, a => NamedUuid(a[0], a[1], HashAlgorithmName.MD5, 3)),
        Of("uuid_generate_v5", [uuid, SqlType.Text], uuid, a => NamedUuid(a[0], a[1], HashAlgorithmName.SHA1, 5)),
    ];

    private static Datum NamedUuid(Datum space, Datum name, HashAlgorithmName algorithm, int version)
    {
        byte[] input = [.. Guid.Parse(space.Text).ToByteArray(bigEndian: true), .. name.Bytes];
        var hash = CryptographicOperations.HashData(algorithm, input);
        hash[6] = (byte)((hash[6] & 0x0F) | (version << 4));
        hash[8] = (byte)((hash[8] & 0x3F) | 0x80);
        return Datum.Of($"{new Guid(hash.AsSpan(0, 16), bigEndian: true)}");
    }
}
