using Millrace.Schemas.Json;

namespace Millrace.Connect.Cdc;

/// <summary>The parts of a change event that differ between databases. Owned by one task.</summary>
internal interface ISourceBlock
{
    /// <summary>Debezium's name for the connector, such as postgresql.</summary>
    string Connector { get; }

    /// <summary>The settings that write as text the values that do not fit their event types.</summary>
    string TextFormats => "time.precision.mode=isostring";

    /// <summary>Writes the event's source and transaction members, each with a leading comma.</summary>
    void Write(string schema, string table, in SourcePosition position, JsonOutput output);

    /// <summary>
    /// Sets the fields that differ between a table's events to a number, so that verification can find where transforms
    /// put them. 0 clears them.
    /// </summary>
    void Probe(uint number)
    {
    }

    /// <summary>Creates the writer of the events that contain this block.</summary>
    Envelope NewEnvelope() => new(this);

    /// <summary>The current change's place in the log, for messages.</summary>
    string Describe();
}
