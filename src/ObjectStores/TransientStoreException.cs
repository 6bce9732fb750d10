using System.Security.Authentication;

namespace Millrace.ObjectStores;

/// <summary>A request has failed, and may succeed later. A write may have taken effect.</summary>
internal sealed class TransientStoreException(string store, Exception cause)
    : IOException($"{store} is not available: {ReasonOf(cause)}", cause)
{
    /// <summary>Whether the TLS handshake was refused, which does not change within seconds.</summary>
    public bool IsOfTls { get; } = CausesOf(cause).Any(it => it is AuthenticationException);

    /// <summary>Whether a connection has failed, whatever exception an SDK has put around that.</summary>
    public static bool IsOfNetwork(Exception failure) =>
        CausesOf(failure).Any(it => it is IOException or HttpRequestException or OperationCanceledException);

    private static string ReasonOf(Exception failure)
    {
        if (CausesOf(failure).FirstOrDefault(it => it is AuthenticationException) is { } handshake)
        {
            return $"{handshake.GetBaseException().Message.TrimEnd('.')}. If its CA is private, name that in "
                + $"{StoreTrust.Location} or in the variable SSL_CERT_FILE";
        }
        return (CausesOf(failure).FirstOrDefault(it => it is IOException) ?? failure).Message.Split('\n')[0];
    }

    private static IEnumerable<Exception> CausesOf(Exception? failure)
    {
        for (; failure is not null; failure = failure.InnerException)
            yield return failure;
    }
}
