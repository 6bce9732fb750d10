using System.Buffers.Binary;
using System.Diagnostics.CodeAnalysis;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using System.Text;
using Millrace.Protocol.Sasl;

namespace Millrace.Connect.Postgres.Sessions.Io;

/// <summary>
/// The client's side of PostgreSQL's authentication, without I/O. Invariants:
/// 1. Nothing derived from the password is sent for a method that the <see cref="AuthenticationPolicy"/> refuses.
/// 2. Once SCRAM has begun, the login completes only after the server has proved that it knows the password.
/// </summary>
/// <param name="endpoint">Supplies the user, the password and the policy.</param>
/// <param name="certificate">The server's certificate; null without TLS.</param>
internal sealed class PostgresLogin(PostgresEndpoint endpoint, X509Certificate2? certificate)
{
    private const int Ok = 0;
    private const int Cleartext = 3;
    private const int Md5 = 5;
    private const int Sasl = 10;
    private const int SaslContinue = 11;
    private const int SaslFinal = 12;
    private const string Impostor = "check that database.hostname names the right server, and verify that server with "
        + "database.sslmode=verify-full";

    /// <summary>The only request that may come next; null before the first.</summary>
    private int? _expected;
    private Scram? _scram;

    public bool IsComplete { get; private set; }

    /// <summary>Takes the body of an Authentication message; returns the response, if it needs one.</summary>
    /// <exception cref="AuthenticationFailedException">The request is not allowed, or out of order.</exception>
    public byte[]? Respond(ReadOnlySpan<byte> body)
    {
        var request = BinaryPrimitives.ReadInt32BigEndian(body);
        if (_expected is null)
            return Begin(request, body[4..]);
        if (request != _expected)
            throw new AuthenticationFailedException(_expected == Ok
                ? $"the server sent authentication request {request} after the exchange had ended"
                : "the server left the SCRAM exchange before it proved that it knows the password", Impostor);
        _expected = request == SaslContinue ? SaslFinal : Ok;
        IsComplete = request == Ok;
        try
        {
            if (request == SaslFinal)
                _scram!.Verify(Encoding.UTF8.GetString(body[4..]));
            return request == SaslContinue
                ? Encoding.UTF8.GetBytes(_scram!.Final(Encoding.UTF8.GetString(body[4..]))) : null;
        }
        catch (Exception e) when (e is InvalidDataException or FormatException)
        {
            throw new AuthenticationFailedException(e.Message, Impostor);
        }
    }

    private byte[]? Begin(int request, ReadOnlySpan<byte> data)
    {
        Allow(request switch
        {
            Ok => "none",
            Cleartext => "password",
            Md5 => "md5",
            Sasl => AuthenticationPolicy.Scram,
            _ => throw new AuthenticationFailedException(
                $"the server requests authentication method {request}, which is not supported",
                "use scram-sha-256, md5, password or cert for this user in pg_hba.conf"),
        });
        _expected = request == Sasl ? SaslContinue : Ok;
        IsComplete = request == Ok;
        if (!IsComplete && endpoint.Password.Length == 0)
            throw new AuthenticationFailedException(
                $"the server requests a password for user {endpoint.User}, and none is set",
                "give the password (a connector's database.password)");
        return request switch
        {
            Cleartext => Encoding.UTF8.GetBytes(endpoint.Password + '\0'),
            Md5 => Md5Response(data),
            Sasl => SaslResponse(data),
            _ => null,
        };
    }

    private void Allow(string method)
    {
        if (endpoint.Authentication.Methods.Contains(method))
            return;
        var rule = endpoint.Authentication.RequiresBinding ? "database.channelBinding=require" : "database.requireAuth";
        throw new AuthenticationFailedException($"the server uses authentication method '{method}', but {rule} allows "
            + $"only {string.Join(", ", endpoint.Authentication.Methods)}",
            $"change the method in pg_hba.conf, or relax {rule}");
    }

    private byte[] SaslResponse(ReadOnlySpan<byte> mechanisms)
    {
        _scram = PostgresScram.Start(endpoint.Password,
            Encoding.UTF8.GetString(mechanisms).Split('\0', StringSplitOptions.RemoveEmptyEntries),
            endpoint.Authentication.ChannelBinding == "disable" ? null : certificate);
        if (endpoint.Authentication.RequiresBinding && !_scram.IsBound)
            throw new AuthenticationFailedException("database.channelBinding is require, but " + (certificate is null
                ? "the connection does not use TLS" : "the server or its certificate does not support channel binding"),
                "connect to PostgreSQL directly with TLS, or set database.channelBinding=prefer");
        var first = Encoding.UTF8.GetBytes(_scram.First);
        var length = new byte[4];
        BinaryPrimitives.WriteInt32BigEndian(length, first.Length);
        return [.. Encoding.UTF8.GetBytes(_scram.Mechanism), 0, .. length, .. first];
    }

    [SuppressMessage("Security", "CA5351", Justification = "The server chose PostgreSQL's md5 method.")]
    private byte[] Md5Response(ReadOnlySpan<byte> salt)
    {
        var inner = Convert.ToHexStringLower(MD5.HashData(Encoding.UTF8.GetBytes(endpoint.Password + endpoint.User)));
        byte[] salted = [.. Encoding.ASCII.GetBytes(inner), .. salt[..4]];
        return Encoding.ASCII.GetBytes($"md5{Convert.ToHexStringLower(MD5.HashData(salted))}\0");
    }
}
