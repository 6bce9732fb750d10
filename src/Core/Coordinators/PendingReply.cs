namespace Millrace.Core.Coordinators;

/// <summary>A request that awaits its response. The shell derives from it; to the core it is an opaque token.</summary>
internal abstract class PendingReply;
