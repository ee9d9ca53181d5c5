/*
 * Makes the pseudo console of Wine pass on escape sequences, as that of Windows does. Without this, no test can read
 * the screen of a process. .ci/wine-tests adds a call of each function to Wine's conhost.c, and compiles this file.
 *
 * Consoles with a window are left out, because no test opens one.
 */
#define WIN32_NO_STATUS
#include <windef.h>
#undef WIN32_NO_STATUS

struct console;
struct screen_buffer;
static BOOL pass_on_text(struct screen_buffer *screen, const WCHAR *text, size_t length);
static BOOL pass_on_key(struct console *console, WCHAR character);

#include "conhost.c"

/* pass_on_text sends the output of a program to the terminal. It returns FALSE for other kinds of console. */
static BOOL pass_on_text(struct screen_buffer *screen, const WCHAR *text, size_t length)
{
	struct console *console = screen->console;
	if (console->is_unix || !console->tty_output)
		return FALSE;

	int size = WideCharToMultiByte(CP_UTF8, 0, text, length, NULL, 0, NULL, NULL);
	char *bytes = malloc(size);
	WideCharToMultiByte(CP_UTF8, 0, text, length, bytes, size, NULL, NULL);
	for (int i = 0; i < size; i++) {
		if (bytes[i] == '\n' && !(screen->mode & DISABLE_NEWLINE_AUTO_RETURN))
			tty_write(console, "\r\n", 2);
		else if (bytes[i] == '\x1b' && !(screen->mode & ENABLE_VIRTUAL_TERMINAL_PROCESSING))
			tty_write(console, "?", 1); /* the program has not asked for escape sequences */
		else
			tty_write(console, bytes + i, 1);
	}
	free(bytes);
	tty_flush(console);
	return TRUE;
}

/* pass_on_key gives a character of the terminal to the program. It returns FALSE if Wine should translate it. */
static BOOL pass_on_key(struct console *console, WCHAR character)
{
	if (console->is_unix)
		return FALSE;
	BOOL is_ctrl_c = character == '\x03'; /* Wine would take it for the end of the terminal */
	if (!is_ctrl_c && !(console->mode & ENABLE_VIRTUAL_TERMINAL_INPUT))
		return FALSE;

	INPUT_RECORD key;
	set_key_input_record(&key, character, 0, TRUE, 0);
	write_console_input(console, &key, 1, FALSE);
	return TRUE;
}

BOOL init_window(struct console *console) { return FALSE; }
void init_message_window(struct console *console) {}
void update_window_region(struct console *console, const RECT *region) {}
void update_window_config(struct console *console, BOOL delay) {}
void update_console_font(struct console *console, const WCHAR *font, size_t length, unsigned height, unsigned weight) {}
