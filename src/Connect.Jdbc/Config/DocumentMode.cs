namespace Millrace.Connect.Jdbc.Config;

/// <summary>Whether a sink's rows are MongoDB's documents, whose fields and types vary from one to the next.</summary>
internal enum DocumentMode
{
    None,

    /// <summary>Rows of ExtractNewDocumentState, in a pipeline that 0.3.0 created or in a plain sink that clears absent
    /// fields. The key's column is id.</summary>
    Flattened,

    /// <summary>The rows of DocumentToRow. One column has the whole document, so a field needs no column.</summary>
    Whole,
}
