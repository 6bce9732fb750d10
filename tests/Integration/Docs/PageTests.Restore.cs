namespace Millrace.Integration.Docs;

public sealed partial class PageTests
{
    /// <summary>The lost server had the tiered topic orders. RestoreTests restores a node in every run.</summary>
    [Fact(Explicit = true)]
    public Task OperateRestore() => Follow("operate/restore", new() { ["/mnt/archive"] = "$PWD/archive" }, """
        mkdir -p archive
        millrace server --data lost --set remote.log.storage.system.enable=true \
          --set remote.log.storage.url=file:///mnt/archive > lost.log 2>&1 &
        until grep -qs ^ready lost.log; do sleep 0.1; done
        millrace topic create orders -c remote.storage.enable=true
        echo tea | millrace produce orders
        kill $! && wait $!
        """);
}
