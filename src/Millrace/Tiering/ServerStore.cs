using Millrace.Backups.Owning;
using Millrace.Base;

namespace Millrace.Tiering;

/// <summary>The remote store of a running server.</summary>
internal static class ServerStore
{
    /// <summary>Checks the store in the background, because a server must start while its store is down.</summary>
    public static OwnedStore Open(RemoteLocation location, Action<Notice> log)
    {
        var store = location.Open();
        store.Check(failure => log(failure is null
            ? Notice.Info($"tiered storage uses {store.Url.As("url")}")
            : Notice.Error($"Tiered storage cannot write to its store: {failure.Message.As("failure_message")}")));
        return new OwnedStore(store);
    }
}
