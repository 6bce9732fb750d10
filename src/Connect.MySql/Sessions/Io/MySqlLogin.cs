using System.Buffers.Binary;
using System.Diagnostics.CodeAnalysis;
using System.Net.Security;
using System.Security.Cryptography;
using System.Text;

namespace Millrace.Connect.MySql.Sessions.Io;

/// <summary>The connection phase of protocol version 10: the greeting, TLS, and the login method that the server
/// chooses.</summary>
internal sealed class MySqlLogin(PacketChannel channel, MySqlEndpoint endpoint)
{
    private const string Native = "mysql_native_password";
    private const string CachingSha2 = "caching_sha2_password";
    private const string Sha256 = "sha256_password";
    private const uint Ssl = 0x800;

    // LONG_PASSWORD, LONG_FLAG, PROTOCOL_41, TRANSACTIONS, SECURE_CONNECTION, PLUGIN_AUTH
    private const uint Capabilities = 0x1 | 0x4 | 0x200 | 0x2000 | 0x8000 | 0x8_0000;
    private const byte Utf8mb4 = 45;
    private const int ScrambleSize = 20;
    private const int MaxRounds = 8;

    private readonly byte[] _password = Encoding.UTF8.GetBytes(endpoint.Password);
    private string _method = Native;
    private byte[] _challenge = [];

    public string Version { get; private set; } = "";

    public uint ConnectionId { get; private set; }

    private bool IsPrivate => channel.Stream is SslStream || endpoint.IsSocket;

    private ReadOnlySpan<byte> Scramble => new ByteReader(_challenge).Take(ScrambleSize);

    public async Task RunAsync(CancellationToken cancellation)
    {
        var offersTls = (ReadGreeting((await channel.ReadAsync(cancellation)).Span) & Ssl) != 0;
        if (!offersTls && endpoint.SslMode is not ("disabled" or "preferred"))
            throw new ConnectorException($"{endpoint} does not offer TLS, and database.ssl.mode is {endpoint.SslMode}",
                "set ssl_cert and ssl_key on the server, or database.ssl.mode=preferred");
        var usesTls = offersTls
            && endpoint is not ({ SslMode: "disabled" } or { SslMode: "preferred", IsSocket: true });
        var head = new byte[32];
        BinaryPrimitives.WriteUInt32LittleEndian(head, Capabilities | (usesTls ? Ssl : 0));
        BinaryPrimitives.WriteUInt32LittleEndian(head.AsSpan(4), 1 << 30);
        head[8] = Utf8mb4;
        if (usesTls)
        {
            // Bytes that arrived before the handshake must not pass for encrypted ones.
            if (channel.HasUnreadBytes)
                throw new InvalidDataException("it sent data between its greeting and the TLS handshake");
            await channel.ReplyAsync(head, cancellation);
            var tls = new SslStream(channel.Stream);
            channel.Stream = tls;
            await MySqlTls.HandshakeAsync(tls, endpoint, cancellation);
        }
        var first = FirstResponse();
        await channel.ReplyAsync(
            (byte[])[.. head, .. Terminated(endpoint.User), (byte)first.Length, .. first, .. Terminated(_method)],
            cancellation);
        for (var round = 0; round < MaxRounds; round++)
        {
            var message = await channel.ReadAsync(cancellation);
            if (message.Span is [0, ..])
                return;
            if (Respond(message.Span) is { } response)
                await channel.ReplyAsync(response, cancellation);
        }
        throw new InvalidDataException("its login does not end");
    }

    private static byte[] Terminated(string text) => [.. Encoding.UTF8.GetBytes(text), 0];

    private static byte[] Xor(ReadOnlySpan<byte> bytes, ReadOnlySpan<byte> mask)
    {
        var result = bytes.ToArray();
        for (var i = 0; i < result.Length; i++)
            result[i] ^= mask[i % mask.Length];
        return result;
    }

    /// <summary>Returns the server's capabilities.</summary>
    private uint ReadGreeting(ReadOnlySpan<byte> greeting)
    {
        var reader = new ByteReader(greeting);
        if (reader.Byte() != 10)
            throw new InvalidDataException("its greeting is not that of protocol version 10");
        // MariaDB 10 puts this prefix before its version for old replicas.
        Version = Encoding.UTF8.GetString(reader.Terminated());
        if (Version.StartsWith("5.5.5-", StringComparison.Ordinal))
            Version = Version["5.5.5-".Length..];
        ConnectionId = reader.UInt32();
        var start = reader.Take(9)[..8];
        uint capabilities = reader.UInt16();
        reader.Take(5); // collation, status, upper capabilities
        var length = reader.Byte();
        reader.Take(10);
        _challenge = [.. start, .. reader.Take(Math.Max(13, length - 8))];
        // After any other default, the server switches to the account's method.
        _method = reader.Terminated().SequenceEqual("caching_sha2_password"u8) ? CachingSha2 : Native;
        return capabilities;
    }

    private byte[]? Respond(ReadOnlySpan<byte> message)
    {
        switch (message)
        {
            case [0xFE, .. var rest]:
                var reader = new ByteReader(rest);
                _method = rest.IsEmpty ? "mysql_old_password" : Encoding.UTF8.GetString(reader.Terminated());
                _challenge = reader.Rest.ToArray();
                return FirstResponse();
            case [1, 3] when _method == CachingSha2: // the cached hash matched, and OK follows
                return null;
            case [1, 4] when _method == CachingSha2: // the server needs the password; 2 requests its public key
                return IsPrivate ? [.. _password, 0] : [2];
            case [1, .. var key] when _method is CachingSha2 or Sha256:
                return Encrypted(key);
            default:
                throw new InvalidDataException($"it sent an unexpected message during a login with {_method}");
        }
    }

    [SuppressMessage("Security", "CA5350", Justification = "The server chose mysql_native_password.")]
    private byte[] FirstResponse() => _method switch
    {
        Native or CachingSha2 when _password.Length == 0 => [],
        Native => Xor(SHA1.HashData(_password),
            SHA1.HashData([.. Scramble, .. SHA1.HashData(SHA1.HashData(_password))])),
        CachingSha2 => Xor(SHA256.HashData(_password),
            SHA256.HashData([.. SHA256.HashData(SHA256.HashData(_password)), .. Scramble])),
        Sha256 => IsPrivate || _password.Length == 0 ? [.. _password, 0] : [1], // 1 requests the public key
        "client_ed25519" => Ed25519Login.Sign(_password, _challenge),
        "mysql_clear_password" => IsPrivate ? [.. _password, 0]
            : throw new ConnectorException($"{endpoint} requests the password of {endpoint.User} in clear text",
                "enable TLS on the server and set database.ssl.mode=verify_identity"),
        _ => throw new ConnectorException(
            $"{endpoint} requests the login method {_method} for {endpoint.User}, which is not supported",
            "use an account with caching_sha2_password (MySQL), or ed25519 or mysql_native_password (MariaDB)"),
    };

    private byte[] Encrypted(ReadOnlySpan<byte> publicKey)
    {
        using var rsa = RSA.Create();
        try
        {
            rsa.ImportFromPem(Encoding.ASCII.GetString(publicKey));
            return rsa.Encrypt(Xor([.. _password, 0], Scramble), RSAEncryptionPadding.OaepSHA1);
        }
        catch (Exception e) when (e is ArgumentException or CryptographicException)
        {
            throw new ConnectorException($"cannot encrypt the password with the RSA key of {endpoint}: {e.Message}",
                "enable TLS on the server and set database.ssl.mode=required", e);
        }
    }
}
