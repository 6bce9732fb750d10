namespace Millrace.Demo;

/// <summary>The demo cannot continue; the message says why and what to do.</summary>
internal sealed class DemoException(string message) : Exception(message);
