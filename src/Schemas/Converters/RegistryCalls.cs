using Millrace.Schemas.Formats;
using Millrace.Schemas.Lookup;

namespace Millrace.Schemas.Converters;

/// <summary>
/// A converter's blocking calls to its registry. They are rare, so each opens a client of its own, and a converter has
/// nothing to dispose.
/// </summary>
internal sealed class RegistryCalls(Func<ISchemaRegistry?> open)
{
    private static readonly TimeSpan Timeout = TimeSpan.FromMinutes(2);

    /// <summary>Returns a schema with its references resolved; null if there is none.</summary>
    /// <exception cref="FormatException">The schema cannot be parsed.</exception>
    public (RegistrySchema Found, ParsedSchema Parsed)? Load(
        string what, Func<ISchemaRegistry, CancellationToken, Task<RegistrySchema?>> find) =>
        Call<(RegistrySchema, ParsedSchema)?>(what, async (registry, cancellation) =>
            await find(registry, cancellation) is { } found ? (found, await registry.ParseAsync(found, cancellation))
                : null);

    public (RegistrySchema Found, ParsedSchema Parsed)? Version(string subject, int version = ISchemaRegistry.Latest) =>
        Load($"the subject {subject}", (registry, stop) => registry.GetVersionAsync(subject, version, stop));

    /// <param name="what">What is requested, for messages.</param>
    /// <param name="call">The request.</param>
    /// <exception cref="IOException">The registry is unavailable.</exception>
    /// <exception cref="SubjectException">It refuses; the inner exception is its <see cref="RegistryException"/>.
    /// </exception>
    public T Call<T>(string what, Func<ISchemaRegistry, CancellationToken, Task<T>> call)
    {
        using var timeout = new CancellationTokenSource(Timeout);
        try
        {
            using var registry = open() ?? throw new SubjectException(
                $"{what} needs a schema registry, and this process has none",
                "set the converter's schema.registry.url");
#pragma warning disable CA2025 // GetResult waits for the task.
            return call(registry, timeout.Token).GetAwaiter().GetResult();
#pragma warning restore CA2025
        }
        catch (Exception down) when (down is RegistryException { IsRetriable: true } or OperationCanceledException)
        {
            throw new IOException($"the schema registry is unavailable for {what}: {down.Message}", down);
        }
        catch (RegistryException refused)
        {
            throw new SubjectException($"the schema registry refuses {what}: {refused.Message}",
                refused.Status is 401 or 403
                    ? "give the converter a login that may use the subject (basic.auth.user.info or bearer.auth.token);"
                        + " in the server's own registry, give the connector's principal an ACL for it"
                    : "check the subject's mode and the converter's schema.registry.url", refused);
        }
    }
}
