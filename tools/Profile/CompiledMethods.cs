using System.Collections.Concurrent;
using System.Diagnostics.Tracing;
using System.Reflection;

namespace Millrace.Profile;

/// <summary>Listens to runtime events to record which methods the JIT compiles.</summary>
internal sealed class CompiledMethods : EventListener
{
    private const EventKeywords Jit = (EventKeywords)0x10;
    private const uint DynamicMethod = 1;

    /// <summary>
    /// The runtime's internal lookup of a method by handle. The public API rejects methods of generic types, which
    /// matter most for the profile.
    /// </summary>
    private static readonly MethodInfo FromHandle = typeof(object).GetType().GetMethod(
        "GetMethodBase", BindingFlags.NonPublic | BindingFlags.Static,
        [typeof(object).GetType(), Type.GetType("System.RuntimeMethodHandleInternal")!])!;

    private readonly ConcurrentQueue<ulong> _handles = new();

    /// <summary>Stops listening and returns the compiled methods in order of first call.</summary>
    public IEnumerable<MethodBase> Stop()
    {
        Dispose();
        return _handles.ToArray().Distinct().Select(Method).OfType<MethodBase>();
    }

    protected override void OnEventSourceCreated(EventSource source)
    {
        if (source.Name == "Microsoft-Windows-DotNETRuntime")
            EnableEvents(source, EventLevel.Verbose, Jit);
    }

    protected override void OnEventWritten(EventWrittenEventArgs written)
    {
        if (written.EventName?.StartsWith("MethodLoadVerbose", StringComparison.Ordinal) == true
            && ((uint)Field("MethodFlags") & DynamicMethod) == 0 && (uint)Field("MethodToken") != 0)
            _handles.Enqueue((ulong)Field("MethodID"));

        object Field(string name) => written.Payload![written.PayloadNames!.IndexOf(name)]!;
    }

    private static object? Method(ulong handle) => FromHandle.Invoke(null,
    [
        null,
        Activator.CreateInstance(FromHandle.GetParameters()[1].ParameterType,
            BindingFlags.NonPublic | BindingFlags.Instance, null, [(nint)handle], null),
    ]);
}
