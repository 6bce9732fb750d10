namespace Millrace.Core.Coordinators;

/// <summary>A message from a core to a component other than the requester. The shell routes it.</summary>
internal abstract record CoordinatorMessage;
